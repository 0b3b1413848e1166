// Tests that records, marks and the files of koi-setup survive a power cut.

import './daemon-records.ts';
import './data-marks.ts';
import './setup-files.ts';
import { testProductionCode } from './cut-story.ts';

testProductionCode();
