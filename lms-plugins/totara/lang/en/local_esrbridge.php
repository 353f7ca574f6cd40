<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

defined('MOODLE_INTERNAL') || die();

$string['busy'] = 'Another call is doing the same at this moment; try again.';
$string['cataloguechanged'] = 'An ID number has changed since the site was last described.';
$string['esrbridge:exchange'] = 'Exchange training records with ESR Bridge';
$string['inputinvalid'] = 'The input of this operation is not valid: {$a}';
$string['keepunfinishedwork'] = 'Keep unfinished courses when training from ESR falls due';
$string['operationunknown'] = 'There is no such operation: {$a}';
$string['pluginname'] = 'ESR Bridge';
$string['usernamesubject'] = '{$a->sitename}: Your user name has changed';
$string['usernametext'] = 'Hello {$a->firstname},

Your user name on {$a->sitename} is now: {$a->username}

Your password and your training record have not changed. Sign in at {$a->link}';
