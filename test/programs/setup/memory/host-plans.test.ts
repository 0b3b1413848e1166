// Runs the stories of all commands in one process, because a start and the warming up take longer than most stories.
import './add-host-stories.ts';
import './certificate-stories.ts';
import './continue-without-stories.ts';
import './copy-services-stories.ts';
import './exclusion-stories.ts';
import './init-stories.ts';
import './reboot-stories.ts';
import './remove-host-stories.ts';
import './replace-ca-stories.ts';
import './set-times-stories.ts';
import './spoiled-plans.ts';
import './watchdog-stories.ts';
import './workstation-stories.ts';
