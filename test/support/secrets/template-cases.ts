/** The secrets in the cases, by path. The first is of KV version 2, the second of version 1. */
export const SECRETS = {
  'secret/data/app': {
    user: 'ada',
    password: `p"a's<s>&$w\\d`,
    port: 5432,
    zero: 0,
    yes: true,
    no: false,
    nothing: null,
    empty: '',
    list: ['a', 'b', 3, true, 1.5],
    map: { z: 1, a: 'x', nested: { list: [] }, empty: {} },
    lines: 'a\nb\tc\u2028\u007f\u0001',
    unicode: 'ü€😀',
    encoded: 'aGVsbG8=',
    json: '{"a":1,"million":1000000,"small":0.00001,"list":[1.5,"x"]}',
    'with-dash': 'd',
    Upper: 'u',
  },
  'kv/app': { user: 'bob', password: 'secret' },
} as const;

/** Places a case in a context with the fields of the first secret. */
export function inData(template: string): string {
  return `{{with secret "secret/data/app"}}{{with .Data.data}}${template}{{end}}{{end}}`;
}

type Case = readonly [template: string, text: string];

/** Templates, and what Vault Agent renders. The contract tests compare them. */
export const CASES: Readonly<Record<string, readonly Case[]>> = {
  'text, spaces and comments': [
    ['a {{- 3}} b{{3 -}} c {{-3}} {{- -3 -}} d', 'a3 b3c -3-3d'],
    ['a\n  {{- /* }} */ -}}\n  b{{/**/}} {{/* two\nlines */}}c', 'ab c'],
    ['{{"}}"}}{{`}}`}} { } }} .', '}}}} { } }} .'],
    ['{{\n  .user\n  | toUpper\n}}', 'ADA'],
  ],
  'YAML, defaults, loops and Unicode': [
    ['{{.map | toYAML}}', 'a: x\nempty: {}\nnested:\n  list: []\nz: 1'],
    [
      '{{`{"a":"1\\n2\\n","b":["no","80","a: b","10.0.0.1",{"c":null,"d":""}]}` | parseJSON | toYAML}}',
      'a: |\n  1\n  2\nb:\n- "no"\n- "80"\n- \'a: b\'\n- 10.0.0.1\n- c: null\n  d: ""',
    ],
    ['{{.x | sprig_default "d"}} {{.user | sprig_default "d" | sprig_quote}}', 'd "ada"'],
    ['{{env "NOT_SET"}}{{envOrDefault "NOT_SET" "d"}}', 'd'],
    [
      '{{range loop 1 3}}{{.}}{{end}} {{range 2}}{{.}}{{end}} {{slice .list 3}}',
      '12 01 [true 1.5]',
    ],
    ['{{slice (sha256Hex "abc") 0 8}} {{(secret "kv/app").Warnings}}', 'ba7816bf []'],
    ['{{trimSpace "\\u00a0 à\\u3000"}} {{trim "é" "éàé"}} {{toLower "İ"}}', 'à à i'],
  ],
  literals: [
    ['{{"\\x41\\u00e9\\101\\n\\t\\"\\\\"}} {{`raw\\n`}} {{"\\U0001F600"}}', 'AéA\n\t"\\ raw\\n 😀'],
    [
      '{{1_000}} {{0x10}} {{010}} {{0b11}} {{-5}} {{+5}} {{true}} {{false}}',
      '1000 16 8 3 -5 5 true false',
    ],
    [
      '{{1.0}} {{1e3}} {{1e6}} {{1234567.0}} {{0.0001}} {{0.00001}} {{1e30}} {{.5}} {{-1.5e-7}}',
      '1 1000 1e+06 1.234567e+06 0.0001 1e-05 1e+30 0.5 -1.5e-07',
    ],
  ],
  fields: [
    [
      '{{.user}} {{.port}} {{.yes}} {{.map.a}} {{.map.nested.list}} {{.Upper}} {{.unicode}}',
      'ada 5432 true x [] u ü€😀',
    ],
    ['{{with $x := .}}{{$x.user}}{{$x.map.a}}{{end}}', 'adax'],
    ['{{(index .list 0)}} {{(.map).a}} {{(secret "kv/app").Data.user}}', 'a x bob'],
    ['{{.list}} {{.map}}', '[a b 3 true 1.5] map[a:x empty:map[] nested:map[list:[]] z:1]'],
  ],
  'with, if and else': [
    [
      '{{with .user}}{{.}}{{end}}{{with .empty}}a{{else}}b{{end}}{{with .missing}}a{{else with .user}}{{.}}{{else}}c{{end}}',
      'adabada',
    ],
    [
      '{{if .missing}}a{{else if .nothing}}b{{else if .yes}}c{{else}}d{{end}}{{if .no}}e{{end}}{{if .empty}}f{{end}}',
      'c',
    ],
    [
      '{{if .zero}}a number of a secret is never empty{{end}}{{if 0}}a{{end}}{{if .map.empty}}b{{end}}{{if .list}}c{{end}}',
      'a number of a secret is never emptyc',
    ],
    [
      '{{with secret "kv/app"}}{{.Data.user}} {{with secret "secret/data/app"}}{{.Data.data.user}}{{end}}{{end}}',
      'bob ada',
    ],
  ],
  range: [
    [
      '{{range .list}}{{.}},{{end}}{{range .missing}}a{{else}}b{{end}}{{range .nothing}}a{{else}}c{{end}}',
      'a,b,3,true,1.5,bc',
    ],
    [
      '{{range $i, $x := .list}}{{if $i}}, {{end}}{{$i}}={{$x}}{{end}}',
      '0=a, 1=b, 2=3, 3=true, 4=1.5',
    ],
    [
      '{{range $k, $v := .map}}{{$k}}={{$v}} {{end}}{{range $v := .map}}{{$v}} {{end}}',
      'a=x empty=map[] nested=map[list:[]] z=1 x map[] map[list:[]] 1 ',
    ],
    [
      '{{range .list}}{{if eq (print .) "3"}}{{break}}{{end}}{{if eq . "a"}}{{continue}}{{end}}{{.}}{{end}}',
      'b',
    ],
    [
      '{{range $i, $x := split "," "x,y"}}{{range split "," "1,2"}}{{$x}}{{.}}{{$i}} {{end}}{{end}}',
      'x10 x20 y11 y21 ',
    ],
  ],
  variables: [
    [
      '{{$x := 1}}{{if true}}{{$x = 2}}{{end}}{{$x}}{{if true}}{{$x := 3}}{{$x}}{{end}}{{$x}}',
      '232',
    ],
    ['{{$last := ""}}{{range $k, $v := .map}}{{$last = $k}}{{end}}{{$last}}', 'z'],
    ['{{$a := "x"}}{{range $a := split "," "1,2"}}{{$a}}{{end}}{{$a}}', '12x'],
  ],
  'pipes and parentheses': [
    [
      '{{.user | printf "%s-%s" "b"}} {{.user | toUpper | len}} {{len (print .user "x")}} {{"a" | eq "a"}}',
      'b-ada 3 4 true',
    ],
  ],
  'comparison and logic': [
    [
      '{{eq .user "bob" "ada"}} {{ne .user "bob"}} {{eq .port "5432"}} {{eq .missing "x"}} {{eq .yes true}} {{eq 1 1}}',
      'true true true false true true',
    ],
    [
      '{{lt 1 2}} {{le 2 2}} {{gt "b" "a"}} {{ge "a" "b"}} {{lt "Z" "a"}} {{lt "é" "z"}}',
      'true true true false true false',
    ],
    [
      '{{and true (eq 1 1)}} {{and 1 0}} {{or .missing "default"}} {{.missing | or "default"}} {{or "" 0}} {{not .missing}} {{not .user}}',
      'true 0 default default 0 true false',
    ],
    ['{{or .user (index .list 99)}} {{and .no (index .list 99)}}', 'ada false'],
  ],
  'len and index': [
    ['{{len .user}} {{len .unicode}} {{len .list}} {{len .map}} {{len .port}}', '3 9 5 4 4'],
    [
      '{{index . "with-dash"}} {{index .map "nested" "list"}} {{index .list 1}} {{index .user 0}} {{index .list 0 | toUpper}}',
      'd [] b 97 A',
    ],
  ],
  JSON: [
    [
      '{{.password | toJSON}} {{.lines | toJSON}} {{.unicode | toJSON}} {{.port | toJSON}} {{.nothing | toJSON}}',
      '"p\\"a\'s\\u003cs\\u003e\\u0026$w\\\\d" "a\\nb\\tc\\u2028\u007f\\u0001" "ü€😀" 5432 null',
    ],
    [
      '{{. | toJSON}}',
      '{"Upper":"u","empty":"","encoded":"aGVsbG8=","json":"{\\"a\\":1,\\"million\\":1000000,\\"small\\":0.00001,\\"list\\":[1.5,\\"x\\"]}","lines":"a\\nb\\tc\\u2028\u007f\\u0001","list":["a","b",3,true,1.5],"map":{"a":"x","empty":{},"nested":{"list":[]},"z":1},"no":false,"nothing":null,"password":"p\\"a\'s\\u003cs\\u003e\\u0026$w\\\\d","port":5432,"unicode":"ü€😀","user":"ada","with-dash":"d","yes":true,"zero":0}',
    ],
    [
      '{{.map | toJSONPretty}} {{split "," "a,b" | toJSONPretty}}',
      '{\n  "a": "x",\n  "empty": {},\n  "nested": {\n    "list": []\n  },\n  "z": 1\n} [\n  "a",\n  "b"\n]',
    ],
    [
      '{{.password | toUnescapedJSON}}{{.map | toUnescapedJSONPretty}}',
      '"p\\"a\'s<s>&$w\\\\d"{\n  "a": "x",\n  "empty": {},\n  "nested": {\n    "list": []\n  },\n  "z": 1\n}',
    ],
    [
      '{{with .json | parseJSON}}{{.a}} {{.million}} {{.small}} {{.list}} {{toJSON .}} {{printf "%.0f" .million}}{{end}}',
      '1 1e+06 1e-05 [1.5 x] {"a":1,"list":[1.5,"x"],"million":1000000,"small":0.00001} 1000000',
    ],
    ['{{printf "%.0f %.0f %.0f %.0f" 2.5 3.5 -2.5 2.51}} {{parseJSON ""}}', '2 4 -2 3 map[]'],
  ],
  texts: [
    [
      '{{.encoded | base64Decode}} {{.unicode | base64Encode}} {{base64Decode "aGVs\\nbG8="}}',
      'hello w7zigqzwn5iA hello',
    ],
    [
      '{{.password | urlquery}} {{urlquery "a b/?é~" 1 2}} {{.password | html}}',
      'p%22a%27s%3Cs%3E%26%24w%5Cd a+b%2F%3F%C3%A9~1+2 p&#34;a&#39;s&lt;s&gt;&amp;$w\\d',
    ],
    ['{{toUpper "straße é"}} {{toLower "ÀΣ"}}', 'STRAßE É àσ'],
    [
      '{{trimSpace " \\n a b\\t"}}|{{trim "x" "xaxx"}}|{{trimPrefix "a" "ab"}}|{{trimSuffix "b" "ab"}}|{{trimSuffix "c" "ab"}}',
      'a b|a|b|a|ab',
    ],
    [
      '{{replaceAll "\\n" "\\\\n" "a\\nb\\n"}} {{.user | replaceAll "a" ""}} {{contains "d" .user}} {{.list | contains "a"}} {{in .list "z"}}',
      'a\\nb\\n d true true false',
    ],
    [
      '{{split "," " a,b "}} {{split "," ""}} {{join "-" (split "," "a,b")}} {{indent 2 "a\\n\\nb\\n"}}|',
      '[a b] [] a-b   a\n\n  b\n|',
    ],
  ],
  print: [
    [
      '{{print "a" "b" 1 2 "c" true false}} {{print .port 1}} {{println "a" 1}}{{print}}',
      'ab1 2ctrue false 54321 a 1\n',
    ],
    [
      '{{printf "%s %v %d %q %t %x %%" .user .port 5 .password true "hé"}} {{printf "%v" .map}}',
      'ada 5432 5 "p\\"a\'s<s>&$w\\\\d" true 68c3a9 % map[a:x empty:map[] nested:map[list:[]] z:1]',
    ],
    [
      '{{printf "%5s|%-5s|%05d|%5d|%-5d|%05d|%.2s|%8.2s|%5t" "é" "b" 1 2 3 -4 "éüß" "abc" true}}',
      '    é|b    |00001|    2|3    |-0004|éü|      ab| true',
    ],
    [
      '{{printf "%q" "\\u2028\\x7f\\u0085é😀\\u00a0\\a\\v\\x00$\'"}} {{printf "%v %v" 1e6 1.5}}',
      '"\\u2028\\x7f\\u0085é😀\\u00a0\\a\\v\\x00$\'" 1e+06 1.5',
    ],
  ],
  numbers: [
    [
      '{{add 1 2}} {{subtract 1 5}} {{5 | subtract 1}} {{multiply 2 3}} {{divide 2 9}} {{modulo 3 -10}} {{parseInt "12" | add 1}}',
      '3 4 4 6 4 -1 13',
    ],
    [
      '{{multiply 4294967296 4294967297}} {{parseInt "9223372036854775807"}}',
      '4294967296 9223372036854775807',
    ],
    [
      '{{parseInt ""}} {{parseBool "true"}} {{parseBool ""}} {{parseBool "F"}}',
      '0 true false false',
    ],
  ],
};
