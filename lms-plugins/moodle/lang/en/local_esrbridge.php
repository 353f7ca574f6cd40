<?php
// This file is part of the ESR Bridge plugin for Moodle.
//
// This plugin is free software: you can redistribute it and/or modify
// it under the terms of the GNU General Public License as published by
// the Free Software Foundation, either version 3 of the License, or
// (at your option) any later version.
//
// This plugin is distributed in the hope that it will be useful,
// but WITHOUT ANY WARRANTY; without even the implied warranty of
// MERCHANTABILITY or FITNESS FOR A PARTICULAR PURPOSE.  See the
// GNU General Public License for more details.
//
// You should have received a copy of the GNU General Public License
// along with this plugin.  If not, see <https://www.gnu.org/licenses/>.

/**
 * The plugin's English strings.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */

defined('MOODLE_INTERNAL') || die();

$string['archive:feedback'] = 'Feedback';
$string['archive:feedbackfiles'] = 'Feedback files';
$string['archive:files'] = 'Your files of {$a}';
$string['archive:question'] = 'Question';
$string['archive:remark'] = 'Comment of {$a}';
$string['archive:rubric'] = 'Marking';
$string['archive:text'] = 'Your text of {$a}';
$string['archived'] = 'Archived';
$string['archivegone'] = 'There is no earlier work of yours to read here. It may be back in its course, or the course may be closed to you.';
$string['archiveintro'] = 'This work was archived on {$a}. It cannot be changed.';
$string['archiveread'] = 'Read your work and its feedback';
$string['archives'] = 'Earlier work';
$string['archivesintro'] = 'This work was taken out of the course so that the course could be taken again. It has not been deleted.';
$string['askforreset'] = 'It is time to renew this course. If an activity does not let you try again, ask your learning team to reset it.';
$string['awaitsmark'] = 'Your new work is waiting to be marked: {$a}.';
$string['awaitsresult'] = 'Your latest work is being checked: {$a}. A package reports when you close it, and an external tool can take a day. Please look again then.';
$string['calendardue'] = '{$a->course}: renew by {$a->day}';
$string['calendarexpired'] = '{$a->course}: expired on {$a->day}';
$string['calendaropen'] = 'Open {$a}';
$string['calendarrenew'] = 'Renew {$a}';
$string['checking'] = 'Your latest work is being checked. Please look again in a few minutes.';
$string['cliapprove'] = 'To approve exactly these, run this again with --approve={$a}';
$string['cliconfirm'] = 'Nothing was changed. If this is right, add --confirm.';
$string['clicourse'] = 'No course has the ID number "{$a}". Set it in the course settings first. Nothing was changed.';
$string['cliframework'] = '--framework: no competency framework has this id. It is in the address of the framework\'s page. Nothing was changed.';
$string['clihelp'] = 'Sets this site up for ESR Bridge. It can be run again at any time.

Options:
  --months=FIRE:24,IG:12  How long each course\'s completions are valid, by course ID number; 0 for no limit.
  --confirm               Accept shorter periods, and settings under which more completions are due.
  --renewal-days=30       Reset a course this many days before it expires. A new site has 60.
  --reset-limit=50        More resets than this in one night wait for approval. The default, 0, is automatic.
  --reminders=yes|no      Put renewals on learners\' calendars and timelines, and remind them. A new site does.
  --resets=yes|no         With no, the plugin resets nothing, and leaves that to Course recompletion or to teachers.
  --framework=4           Keep ratings in this existing competency framework.
  --new-token             Replace the token. The old one stops working.
  -h, --help              Show this text.';
$string['climonths'] = '--months: "{$a->item}" must be a course ID number, a colon, and a number from 0 to {$a->max}. Nothing was changed.';
$string['cliperiod'] = 'Months valid: {$a}.';
$string['clirecallfile'] = '--file: this cannot be read as the list of a recall. Give the full path of the CSV file as ESR Bridge wrote it, not as a spreadsheet saved it. Nothing was changed.';
$string['clirecallhelp'] = 'Removes the unexplained completions that an approved recall lists. Earlier training takes their place. If that is due, the course is reset and the work archived.

Options:
--trust=VPD   The number of the trust in ESR
--file=PATH   The full path of the recall\'s list of origins, as CSV
--confirm     Remove them. Without this, they are only listed';
$string['clirecallremoved'] = 'Completions removed: {$a}';
$string['clirecallskipped'] = 'Row {$a} is skipped: it is not approved, or this trust has no unexplained completion for its person, course and day.';
$string['clirecompletion'] = '--months: Course recompletion sets the period of {$a}, so this value has no effect while that is so.';
$string['clirepeated'] = '{$a} is given twice. Nothing was changed.';
$string['cliresetshelp'] = 'Lists the course resets that wait for approval.

Options:
  --approve=CHECKSUM  Approve the list that was shown with this checksum.
  -h, --help          Show this text.';
$string['cliswitch'] = '--{$a} must be yes or no. Nothing was changed.';
$string['cliwaiting'] = '{$a->course}: {$a->name} (user id {$a->userid}), completed on {$a->day}';
$string['completed'] = 'Completed';
$string['completedinesr'] = 'Completed on {$a}, and transferred from ESR.';
$string['completedon'] = 'Completed on {$a}.';
$string['confirm'] = 'I have read the warnings, and accept these settings';
$string['confirmday'] = 'Passed on';
$string['confirmdone'] = 'The pass of {$a} has been recorded. The course is renewed once they have passed everything else that it assesses.';
$string['confirmearly'] = '{$a->name} can renew from {$a->day}. An earlier pass is practice. If their last renewal has the wrong day, a manager corrects it on their Training record.';
$string['confirmintro'] = 'Use this when you have assessed someone again and Moodle has nothing new to store, because the mark is the same or the sign-off is already ticked.';
$string['confirmlearners'] = 'Learners';
$string['confirmnothing'] = '{$a->name} has no completion of their own here that expires. Enter their mark in the usual way.';
$string['confirmpart'] = 'Assessment';
$string['confirmsave'] = 'Record the pass';
$string['confirmtitle'] = 'Record a new pass';
$string['correct'] = 'Correct a completion';
$string['correctcopy'] = 'This training came from ESR, so correct it there. A change here does not reach ESR, and ESR Bridge reports the difference.';
$string['correctlink'] = 'correct';
$string['correctown'] = 'ESR Bridge sends the change to ESR. If the only completion is removed, the course is incomplete again. On a site that uses the plugin\'s resets, the work is archived.';
$string['coursechanged'] = 'cannot be put back, because its activities have changed';
$string['datefuture'] = 'The date must not be in the future.';
$string['earlylook'] = 'Before {$a}, opening this course\'s activities does not by itself renew your training.';
$string['esrbridge:correct'] = 'Correct or remove course completions, reset courses and put work back';
$string['esrbridge:exchange'] = 'Exchange accounts and training with ESR Bridge';
$string['esrbridge:viewtraining'] = 'View the training of other users';
$string['eventapproved'] = 'Course resets approved';
$string['eventcorrected'] = 'Completion corrected';
$string['eventdecided'] = 'Renewal confirmed or dismissed';
$string['eventreset'] = 'Work archived or put back';
$string['evidence'] = 'Other training in ESR';
$string['evidenceintro'] = 'This training completes no course here: it had expired, is not accepted, or has no matching course.';
$string['expiredon'] = 'Expired on {$a}.';
$string['expires'] = 'Valid until';
$string['fielddob'] = 'Date of birth';
$string['fieldemployeenumber'] = 'Employee number';
$string['fieldninumber'] = 'National Insurance number';
$string['framework'] = 'Training from ESR';
$string['frameworkchoice'] = 'Competency framework';
$string['frameworkchoice_help'] = 'Transferred training also rates the competency that has the ID number of its course. If ESR Bridge has rated people on this site before, choose that framework. Its expired ratings then lapse.';
$string['frameworkown'] = 'Create one';
$string['inputinvalid'] = 'The input of this operation is not valid: {$a}';
$string['mapping:another'] = 'another course';
$string['mapping:answer'] = 'Answer it in the ESR Bridge console';
$string['mapping:delete'] = 'Deleting it deletes its completions here. ESR keeps the training that it has, and nothing more is exchanged for it until the mapping is changed in ESR Bridge.';
$string['mapping:mapped'] = 'This course is mapped to ESR: {$a}.';
$string['mapping:question'] = 'ESR Bridge is waiting for an answer from the learning team: {$a}';
$string['mapping:rename'] = 'A new name or ID number keeps the mapping, so do not reuse the course for other training. It must keep an ID number.';
$string['mapping:replaced'] = 'It has been replaced by {$a}, so nobody is asked to renew it. A late pass still goes to ESR, and it gets no new training from ESR.';
$string['mapping:starts'] = 'for training from {$a}';
$string['mapping:to-esr'] = 'only to ESR';
$string['mapping:to-lms'] = 'only from ESR';
$string['mapping:trust'] = 'for trust {$a}';
$string['mapping:until'] = 'for training until {$a}';
$string['messageprovider:reminder'] = 'Training is due for renewal';
$string['messageprovider:reset'] = 'A course is ready to be taken again';
$string['mytraining'] = 'My training';
$string['newtoken'] = 'Replace the token. The old one stops working.';
$string['nocompletions'] = 'No courses have been completed yet.';
$string['nocourses'] = 'No course has an ID number yet. Give one to each course that ESR should know about, in its settings.';
$string['noexpiry'] = 'No expiry';
$string['nopass'] = 'Only opening or ticking the activities may not renew this training, because your last one included a pass. If there is nothing to pass, ask your learning team.';
$string['notdue'] = 'You are not asked to renew this course. If you still need the training, your learning team can say which course to take.';
$string['notpassed'] = 'Your latest work here is unfinished, unmarked or not a pass: {$a}. If you cannot try again, ask your learning team.';
$string['numberinvalid'] = 'Enter a whole number from 0 to {$a}.';
$string['obstacle'] = 'This course cannot be renewed at present, because of how it is set up. Please ask your learning team.';
$string['operationunknown'] = 'There is no such operation: {$a}';
$string['optionreminders'] = 'Remind learners of their renewals';
$string['optionreminders_help'] = 'Each expiry is on the learner\'s calendar and timeline. They get one message for all their courses when the days to renew begin, and 30 and 7 days before the expiry. Days that have already passed are not made up for. This applies only to accounts whose training ESR Bridge manages.';
$string['optionresets'] = 'Reset courses that are due';
$string['optionresets_help'] = 'Without this, the plugin archives no work and replaces no certificate, and learners have no "Start my renewal". Use Course recompletion, or reset courses yourself. Training still expires, and renewals still go to ESR.';
$string['origin'] = 'Source';
$string['originbridge'] = 'ESR';
$string['originlms'] = 'This site';
$string['originlms:attempt'] = 'This site: an attempt';
$string['originlms:attendance'] = 'This site: a class';
$string['originlms:mark'] = 'This site: a mark';
$string['originlms:sign-off'] = 'This site: a sign-off';
$string['originlms:unknown'] = 'This site: no dated evidence';
$string['originunknown'] = 'Not known';
$string['partrole'] = 'An assessor\'s sign-off';
$string['partself'] = 'Marking the course as complete yourself';
$string['parttotal'] = 'A total grade that passes';
$string['periodrecompletion'] = 'Course recompletion sets its period: {$a} days.';
$string['periods'] = 'Months for which a completion is valid';
$string['periodsintro'] = 'When a completion is due for renewal, the course is reset so that it can be taken again. The work on its completion conditions is archived. This happens only in accounts whose training ESR Bridge manages. Enter 0 for a course that never expires. Training from ESR never lasts longer than ESR says.';
$string['pluginname'] = 'ESR Bridge';
$string['practice'] = 'What you passed before {$a} was practice. Only work from that day on renews this training.';
$string['privacy:metadata:amount'] = 'The score, or the time spent';
$string['privacy:metadata:basis'] = 'What the completion rests on, such as an attempt or an attended session';
$string['privacy:metadata:bridge'] = 'Accounts and course completions are sent to the organisation\'s ESR Bridge, which sends completions to the NHS Electronic Staff Record.';
$string['privacy:metadata:cmid'] = 'The activity';
$string['privacy:metadata:content'] = 'The attempts, answers, grades and progress';
$string['privacy:metadata:courseid'] = 'The course';
$string['privacy:metadata:enrolment'] = 'Enrolments that were made for transferred training';
$string['privacy:metadata:evidence'] = 'Training from ESR that completes no course';
$string['privacy:metadata:itemid'] = 'The post, entry or learning object';
$string['privacy:metadata:keepscertificate'] = 'Whether the training leaves the user\'s certificates as they are';
$string['privacy:metadata:kind'] = 'The kind of work';
$string['privacy:metadata:link'] = 'The person in ESR that an account belongs to';
$string['privacy:metadata:message'] = 'A hash of the last e-mail about how to sign in, so that it is not sent twice';
$string['privacy:metadata:name'] = 'The name of the training';
$string['privacy:metadata:origin'] = 'Whether the completion came from ESR';
$string['privacy:metadata:part'] = 'The activity, grade or sign-off that the work was for';
$string['privacy:metadata:personkey'] = 'The number of the trust and of the person in ESR';
$string['privacy:metadata:profile'] = 'Names, user name, e-mail address, last access and profile fields, to match accounts to people';
$string['privacy:metadata:progress'] = 'What its renewal still needs';
$string['privacy:metadata:record'] = 'Current and earlier course completions';
$string['privacy:metadata:reset'] = 'Work that was taken out of a course so that it could be taken again';
$string['privacy:metadata:result'] = 'What a learner did in an activity, and when';
$string['privacy:metadata:status'] = 'What was last reported to ESR Bridge';
$string['privacy:metadata:timecleared'] = 'When its work was first reset';
$string['privacy:metadata:timecompleted'] = 'When the training was completed';
$string['privacy:metadata:timecreated'] = 'When the work was done';
$string['privacy:metadata:timedecided'] = 'When work was last done that a teacher has counted as a renewal, or declined';
$string['privacy:metadata:timeexpires'] = 'When the training expires';
$string['privacy:metadata:timejudged'] = 'The time before which only a teacher can still count work as a renewal';
$string['privacy:metadata:timenotified'] = 'When the learner was last asked to renew it';
$string['privacy:metadata:timeuncounted'] = 'When work was done that may have been a renewal, but renewed nothing';
$string['privacy:metadata:timeunsent'] = 'When the e-mail that asks the learner to renew it could not be sent';
$string['privacy:metadata:uncountedbasis'] = 'What that work was, such as a mark or an attempt';
$string['privacy:metadata:userid'] = 'The user';
$string['problemactivityclosed'] = 'Nobody can renew it, because "{$a}" is hidden or closed. Show that activity, or remove its closing date or its restriction by date.';
$string['problemactivityonce'] = 'Nobody can renew it, because "{$a}" can be done only once and cannot be archived. Take it out of "Course completion", or reset the course yourself each period.';
$string['problemcertificateopen'] = 'Opening "{$a}" completes it, which is no training. Restrict access to that certificate by the assessment, or add the assessment under "Course completion".';
$string['problemcompletionoff'] = 'Completion tracking is off. Turn it on in the course settings.';
$string['problemcriteriamissing'] = 'It has no completion conditions, so nobody can complete it here. Add them under "Course completion".';
$string['problemcriteriarecur'] = 'A date or a length of enrolment completes it, which renews nothing. Under "Course completion", require an activity too.';
$string['problemenrolmentoff'] = 'Manual enrolment is off, so only people who are already enrolled get their training from ESR.';
$string['problemidnumbershared'] = 'An older course has the same ID number, so this one is ignored.';
$string['problemperiodmissing'] = 'It has no period, so a completion earned here never expires. If that is right, give it 0 months.';
$string['ratingwithdrawn'] = 'The training was withdrawn.';
$string['remindersubject'] = 'Please renew {$a->course}';
$string['remindersubjectmany'] = 'Please renew {$a->count} of your courses';
$string['remindertext'] = 'Hello {$a->firstname},

It is time to renew this training:

{$a->courses}

Each course\'s page says what to do. If a course has been reset so that you can take it again, your earlier work is listed under "My training":
{$a->link}';
$string['remove'] = 'Remove it: the training did not take place';
$string['renewal'] = 'Renewal';
$string['renewaldays'] = 'Days to renew before the expiry';
$string['renewaldays_help'] = 'Courses are reset this many days before they expire, so that people can renew in time. The training stays valid until it expires.';
$string['renewals'] = 'Renewals';
$string['renewalschanged'] = 'This has changed since the page was opened, so nothing was saved.';
$string['renewalsconfirmed'] = 'The training of {$a} has been renewed.';
$string['renewalsdismissed'] = 'The work of {$a} does not count. Their training is as it was.';
$string['renewalsempty'] = 'No work waits for a decision.';
$string['renewalsintro'] = 'These learners may have taken the course again, but Moodle holds nothing that shows it. A name opens that learner\'s work in the course. If you choose Yes, the training is renewed on that date, and ESR Bridge treats it like any other pass.';
$string['renewalsnone'] = 'ESR Bridge does not know this course, because it has no ID number.';
$string['renewalsnotdue'] = 'They are no longer asked to renew this course.';
$string['renewalsquestion'] = 'Was it training?';
$string['renewalstitle'] = 'Work that has not counted';
$string['renewalswaiting'] = 'Learners whose work may have renewed their training, and waits for your decision: {$a}.';
$string['renewalswork:attempt'] = 'Worked in a package or tool, with no new result that counted';
$string['renewalswork:mark'] = 'The mark was saved again, with no new work or no new value';
$string['renewalswork:view'] = 'Opened everything again, with no new tick or answer that counted';
$string['renewcertificates'] = 'Until you have renewed, you may not be able to open: {$a}. If you need a copy, download it first.';
$string['renewcloses'] = 'The course will no longer show your earlier answers, files, marks and feedback in: {$a}. Under "My training" you can still read your assignments and essays, with their feedback.';
$string['renewconfirm'] = 'Your earlier work in this course will be archived, so that you can do it afresh. It stays listed under "My training", and anything that you have recently passed again still counts. Your training stays valid until it expires.';
$string['renewdone'] = 'Your renewal has started. Please do the activities again.';
$string['renewoffer'] = 'Opening your earlier work does not renew it. To begin every activity afresh, choose:';
$string['renewrefused'] = 'Your renewal has already started, or cannot be started at present. Nothing was changed. If you cannot do the activities again, ask your learning team.';
$string['renewstart'] = 'Start my renewal';
$string['renewstarted'] = 'You started your renewal on {$a}. Your earlier work is under "My training".';
$string['renewundo'] = 'Undo the start of the renewal';
$string['renewundoable'] = 'You can undo this until you begin new work, or the course is reset for the renewal. After new work, a manager can.';
$string['renewundoconfirm'] = 'The earlier attempts, marks and feedback will return to the course, and what they unlocked will open again. The expiry stays the same, and the renewal can be started again later.';
$string['renewundodone'] = 'The earlier work is back in the course.';
$string['renewundonewwork'] = 'New work has begun since. It will be archived in place of the earlier work, and will not count towards the renewal.';
$string['renewundooffer'] = 'Until you begin new work, you can get it back:';
$string['renewundorefused'] = 'This cannot be undone, because the course has been renewed, reset or changed since, or because new work has begun, after which only a manager can undo it. Nothing was changed.';
$string['resetgone'] = 'This has changed since the page was opened. Open the training record again.';
$string['resetlimit'] = 'Resets in one night without approval';
$string['resetlimit_help'] = 'If more resets than this fall due in one night, they wait for approval. If it is empty, the limit is 2% of the completions in the accounts that ESR Bridge manages, and at least 10.';
$string['resetlink'] = 'reset now';
$string['resetrecord'] = 'Reset a course';
$string['resetrecordconfirm'] = 'The work on the completion conditions will be archived, so that the course can be taken again. Recent work towards the renewal stays. If the course uses Course recompletion, its settings decide what is taken out.';
$string['resetrecorddone'] = 'The course has been reset, and the work is listed under "Earlier work".';
$string['resetrecordrefused'] = 'This course is not due any more, or the plugin may not reset it. Nothing was changed.';
$string['resetsubject'] = '{$a->course}: please take this course again';
$string['resettext'] = 'Hello {$a->firstname},

It is time to renew {$a->course}. {$a->dates}

The course has been reset so that you can take it again. Your earlier work is listed under "My training".

{$a->link}';
$string['resetundo'] = 'Put work back';
$string['resetundoconfirm'] = 'The attempts, grades and completion will return to the course. Anything done in those activities since is archived in their place, except where the renewal had begun before the reset. The expiry stays the same, and the course is not reset again until a manager does that.';
$string['resetundodone'] = 'The work is back in the course.';
$string['resetundorefused'] = 'The course is complete again or its activities have changed, so the earlier work stays archived.';
$string['scale'] = 'Not valid,Valid';
$string['settingsintro'] = 'Add this to the trust\'s section of bridge.yaml:';
$string['setup'] = 'ESR Bridge set-up';
$string['setupdone'] = 'The site is set up for ESR Bridge. The profile fields ninumber and dob are hidden from other users.';
$string['setupintro'] = 'This turns on REST web services and completion tracking. It creates a role, a service account with its token, a competency framework and the hidden profile fields ninumber, dob and employeenumber. Existing fields named ninumber or dob are hidden. It can be run again at any time.';
$string['setuprun'] = 'Set up';
$string['statuschecking'] = '{$a}. Newer work is being checked';
$string['statuscomplete'] = 'Complete';
$string['statusdue'] = 'Due for renewal';
$string['statusearlier'] = 'Earlier completion';
$string['statusexpired'] = 'Expired: due now';
$string['statusexpirednotdue'] = 'Expired';
$string['statusnotdue'] = 'Still valid';
$string['statusoutlasted'] = 'Not used: the completion on this site lasts longer';
$string['statusunexplained'] = 'Complete, but the learning team may have to approve it';
$string['stilltodo'] = 'Still to do for your renewal: {$a}.';
$string['takeagain'] = 'Please take this course again.';
$string['taskexpire'] = 'Reset courses that are due, and remind learners';
$string['taskfailed'] = '{$a} courses could not be updated. The task log names them.';
$string['tokenkept'] = 'The existing token still works. If it is lost, run the set-up again and replace it (--new-token).';
$string['tokennew'] = 'Save this token in the file that token_file names. It is not shown again:';
$string['training'] = 'Training record';
$string['uncounted:attempt'] = 'Your work up to {$a} has not renewed your training, because part of it gave no new result. If you passed, ask your learning team to confirm that. Otherwise take it again in a new attempt.';
$string['uncounted:dismissed'] = 'Your learning team has decided that your work on {$a} did not renew your training.';
$string['uncounted:mark'] = 'Your work up to {$a} has not renewed your training, because your old mark was only saved again. It counts only if your assessor confirms that they assessed you again.';
$string['uncounted:view'] = 'You opened this course\'s activities on {$a}. That has not renewed your training, because they also need your tick or answer again.';
$string['undolink'] = 'put back';
$string['unexplained'] = 'This site has no record of a new pass for that day, so your learning team may have to approve it before it counts.';
$string['uninstallrefused'] = 'The plugin holds archived work from {$a} course resets, which uninstalling would delete. Nothing was uninstalled. To delete the work, set $CFG->local_esrbridge_deletework = true in config.php.';
$string['usernamesubject'] = '{$a->sitename}: your user name has changed';
$string['usernametext'] = 'Hello {$a->firstname},

Your user name for {$a->sitename} is now: {$a->username}

Your password has not changed. You can sign in at {$a->link}';
$string['validuntil'] = 'Valid until {$a}.';
$string['waiting'] = 'ESR Bridge resets to approve';
$string['waitingapprove'] = 'Approve these {$a} resets';
$string['waitingapproved'] = 'Resets approved: {$a}. The nightly task will do them.';
$string['waitingchanged'] = 'These are not the resets that wait now, so nothing was approved. Look at the list again.';
$string['waitingintro'] = 'Resets that wait, because unusually many fell due in one night: {$a}. If a period or the days to renew are wrong, correct them in the set-up, and these resets are dropped the next night.';
$string['waitingnone'] = 'No resets wait for approval.';
$string['warndue'] = '{$a->course}: completions that become due: {$a->count}. In accounts that ESR Bridge manages now: {$a->managed}.';
$string['warnremoved'] = '{$a->course}: the period of {$a->old} months is removed, so its completions will never expire here.';
$string['warnresets'] = 'In managed accounts, those courses are reset tonight and the work is archived. More than {$a} resets wait for approval first. Other accounts are left alone until their training stage is approved.';
$string['warnshorter'] = '{$a->course}: the period falls from {$a->old} to {$a->new} months. ESR will get the earlier expiries.';
$string['work'] = 'Work';
$string['workattempts'] = '{$a->name}, attempts: {$a->count}';
$string['workcertificate'] = '{$a->name}, issued on {$a->day} with the code {$a->code}';
$string['workgrade'] = '{$a->name}, grade: {$a->grade}';
$string['workprogress'] = '{$a->name}, progress';
$string['workresponses'] = '{$a->name}, responses: {$a->count}';
