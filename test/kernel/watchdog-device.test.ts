// Tests the watchdog with the device that QEMU gives virtual machines.
import { declareWatchdogTests } from './watchdog-stories.ts';

declareWatchdogTests('i6300esb', 'i6300ESB timer');
