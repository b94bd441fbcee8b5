// Writes docs/benchmarks.md from the full report, without measuring: `tools/node tools/docs/benchmarks.ts`.
import { writeSummary } from '../../bench/report/report-file.ts';

writeSummary();
