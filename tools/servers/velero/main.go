// A plugin that keeps Velero's backups in a folder, so that the tests need no S3 server. Velero itself can keep
// the volumes' data there: it knows the provider velero.io/fs and its setting fspath, but has no plugin for them.
package main

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/vmware-tanzu/velero/pkg/plugin/framework"
)

func main() {
	create := func(logrus.FieldLogger) (any, error) { return &folder{}, nil }
	framework.NewServer().RegisterObjectStore("velero.io/fs", create).Serve()
}

// The folder is the only bucket, so each method ignores the bucket's name.
type folder struct{ path string }

func (f *folder) Init(config map[string]string) error {
	f.path = config["fspath"]
	return nil
}

func (f *folder) PutObject(_, key string, body io.Reader) error {
	content, err := io.ReadAll(body)
	if err != nil {
		return err
	}
	file := filepath.Join(f.path, key)
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	return os.WriteFile(file, content, 0o600)
}

func (f *folder) ObjectExists(_, key string) (bool, error) {
	_, err := os.Stat(filepath.Join(f.path, key))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

func (f *folder) GetObject(_, key string) (io.ReadCloser, error) {
	return os.Open(filepath.Join(f.path, key))
}

func (f *folder) ListObjects(_, prefix string) ([]string, error) {
	var keys []string
	err := fs.WalkDir(os.DirFS(f.path), ".", func(key string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && strings.HasPrefix(key, prefix) {
			keys = append(keys, key)
		}
		return err
	})
	return keys, err
}

func (f *folder) ListCommonPrefixes(bucket, prefix, delimiter string) ([]string, error) {
	keys, err := f.ListObjects(bucket, prefix)
	var prefixes []string
	seen := map[string]bool{}
	for _, key := range keys {
		name, _, isNested := strings.Cut(strings.TrimPrefix(key, prefix), delimiter)
		if isNested && !seen[name] {
			seen[name] = true
			prefixes = append(prefixes, prefix+name+delimiter)
		}
	}
	return prefixes, err
}

func (f *folder) DeleteObject(_, key string) error {
	return os.Remove(filepath.Join(f.path, key))
}

func (f *folder) CreateSignedURL(_, key string, _ time.Duration) (string, error) {
	return "", errors.New("a folder has no URLs: read the file " + key)
}
