<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

defined('MOODLE_INTERNAL') || die();

$string['allmappings'] = 'All mappings';
$string['another'] = 'another certification';
$string['busy'] = 'Another call is doing the same at this moment; try again.';
$string['cataloguechanged'] = 'An ID number has changed since the site was last described.';
$string['certification'] = 'Certification';
$string['certificationmissing'] = '(not found on this site: give a certification this ID number, or change the mapping)';
$string['competence'] = 'Competence';
$string['competencename'] = 'Name in ESR';
$string['completed'] = 'Completed';
$string['console'] = 'Change these mappings in the ESR Bridge console';
$string['consoleunknown'] = 'Change these mappings in the ESR Bridge console. Its settings have no console.address, so there is no link.';
$string['esrbridge:exchange'] = 'Exchange training records with ESR Bridge';
$string['exchanged'] = 'Training is exchanged';
$string['idnumbermissing'] = 'It has no ID number, so nothing is exchanged. Enter one on its Details tab.';
$string['inputinvalid'] = 'The input of this operation is not valid: {$a}';
$string['keepunfinishedwork'] = 'Keep unfinished courses when training from ESR falls due';
$string['lastcalled'] = 'The bridge last called on {$a}.';
$string['late'] = 'It should call every day. Tell whoever runs it.';
$string['loss'] = '<strong>{$a->name}</strong> is due because the training of {$a->day} from ESR is no longer recorded here.';
$string['mapped'] = 'This certification is mapped to ESR: {$a}.';
$string['mappeddelete'] = 'Deleting it deletes its completions here. ESR keeps the training that it has, and nothing more is exchanged for it until the mapping is changed in ESR Bridge.';
$string['mappedrename'] = 'A new name or ID number keeps the mapping, so do not reuse the certification for other training. It must keep an ID number.';
$string['mappingboth'] = 'both ways';
$string['mappingnone'] = 'not at all';
$string['mappingsintro'] = 'ESR Bridge exchanges training between these certifications and competences in the NHS Electronic Staff Record (ESR). This page shows what the bridge last sent.';
$string['mappingsnone'] = 'No certification is mapped.';
$string['mappingstarts'] = 'for training from {$a}';
$string['mappingsunsent'] = 'It has not sent its mappings. It does so once the trust is live and has mappings.';
$string['mappingtoesr'] = 'only to ESR';
$string['mappingtolms'] = 'only from ESR';
$string['mappingtrust'] = 'for trust {$a}';
$string['mappinguntil'] = 'for training until {$a}';
$string['nevercalled'] = 'The bridge has not called since this version of the plugin was installed.';
$string['operationunknown'] = 'There is no such operation: {$a}';
$string['pluginname'] = 'ESR Bridge';
$string['question'] = 'ESR Bridge is waiting for an answer from the learning team: {$a}';
$string['questionlink'] = 'Answer it in the ESR Bridge console';
$string['questions'] = 'ESR Bridge is waiting for the learning team to answer these questions, on the page Mappings of its console:';
$string['reasoncorrected'] = 'Its date was corrected in ESR.';
$string['reasonended'] = 'It was ended early in ESR.';
$string['reasonremoved'] = 'It was removed from the record in ESR.';
$string['reasonuncounted'] = 'It does not count for this certification any more, because the record in ESR or the rules for what counts were corrected.';
$string['reasonundone'] = 'The learning team took back what had been copied to this account.';
$string['reasonunknown'] = 'The learning team can look up why.';
$string['statedeleted'] = 'It has been deleted here, so nothing is exchanged. ESR keeps the training that it has.';
$string['stateended'] = 'Its mapping has ended, so nothing is exchanged. ESR keeps the training that it has.';
$string['statereplaced'] = 'It has been replaced by {$a}. A late pass still goes to ESR, and it gets no new training from ESR.';
$string['statereplaceddeleted'] = 'It has been replaced by {$a} and deleted, so its mapping has ended.';
$string['statusexpired'] = 'Expired on {$a}.';
$string['statusrecorded'] = 'Recorded.';
$string['statusremoved'] = 'Removed or given another date on this site.';
$string['statusvalid'] = 'Valid until {$a}.';
$string['statuswithdrawn'] = 'Withdrawn on {$a}.';
$string['training'] = 'Training from ESR';
$string['trainingcertifications'] = 'Certifications';
$string['trainingevidence'] = 'Other training, kept as evidence';
$string['trainingintro'] = 'This training was copied from the NHS Electronic Staff Record (ESR). Training that was done on this site is not listed. If something is wrong or missing, ask the learning team to correct it in ESR.';
$string['trainingnone'] = 'No training has come from ESR.';
$string['trainingof'] = 'Training from ESR for {$a}';
$string['trainingrefused'] = 'You cannot see the training of this person.';
$string['trust'] = 'Trust {$a}';
$string['userdataitemwithdrawals'] = 'Reasons why training from ESR was withdrawn';
$string['usernamesubject'] = '{$a->sitename}: Your user name has changed';
$string['usernametext'] = 'Hello {$a->firstname},

Your user name on {$a->sitename} is now: {$a->username}

Your password and your training record have not changed. Sign in at {$a->link}';
