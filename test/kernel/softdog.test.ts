// Tests the watchdog on a host without a device.
import { declareWatchdogTests } from './watchdog-stories.ts';

declareWatchdogTests('', 'Software Watchdog');
