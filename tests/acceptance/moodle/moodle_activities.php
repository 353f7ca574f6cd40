<?php
// Courses with each kind of activity, and what learners and teachers do in them, for moodle_admin.php.

require_once("$CFG->libdir/testing/generator/lib.php");
require_once("$CFG->dirroot/mod/assign/locallib.php");
require_once("$CFG->dirroot/mod/scorm/locallib.php");
require_once("$CFG->dirroot/mod/forum/lib.php");

function add_course_with(string $idnumber, array $activities): void {
    global $DB;
    $names = ['fullname' => "$idnumber training", 'shortname' => $idnumber, 'idnumber' => $idnumber];
    $course = create_course((object) ($names + ['category' => 1, 'enablecompletion' => 1, 'numsections' => 1, 'startdate' => 0]));
    foreach ($activities as $name) {
        $DB->insert_record('course_completion_criteria', ['course' => $course->id] + add_criterion($course, $name));
    }
}

// Adds what a criterion needs, and returns the criterion.
function add_criterion(stdClass $course, string $name): array {
    global $DB;
    $generator = new testing_data_generator();
    if ($name === 'sign-off') {
        $roleid = $DB->get_field('role', 'id', ['shortname' => 'teacher']);
        return ['criteriatype' => COMPLETION_CRITERIA_TYPE_ROLE, 'role' => $roleid];
    }
    if ($name === 'practical in gradebook') {
        $generator->create_grade_item(['courseid' => $course->id, 'itemname' => $name, 'grademin' => 0, 'grademax' => 100]);
        grade_regrade_final_grades($course->id);
        return ['criteriatype' => COMPLETION_CRITERIA_TYPE_GRADE, 'gradepass' => 70];
    }
    $graded = ['grade' => 100, 'gradepass' => 70, 'completionusegrade' => 1, 'completionpassgrade' => 1];
    $assignment = $graded + ['submissiondrafts' => 0, 'assignfeedback_comments_enabled' => 1];
    [$module, $settings] = match (strtok($name, ' ')) {
        'quiz' => ['quiz', $graded],
        'lesson' => ['lesson', $graded + ['retake' => 1, 'custom' => 0, 'usemaxgrade' => 1]],
        'h5p' => ['h5pactivity', $graded],
        'scorm' => ['scorm', ['completionstatusrequired' => 2]],
        'workbook' => ['assign', $assignment + ['assignsubmission_onlinetext_enabled' => 1]],
        'practical' => ['assign', $assignment],
        'class' => ['facetoface', ['completionattendance' => 100]],
        'forum' => ['forum', ['completionposts' => 1]],
        'page' => ['page', ['completionview' => 1]],
        'tick' => ['page', ['completion' => COMPLETION_TRACKING_MANUAL]],
    };
    $settings += ['course' => $course->id, 'name' => $name, 'completion' => COMPLETION_TRACKING_AUTOMATIC];
    $activity = $generator->create_module($module, $settings);
    if ($module === 'quiz') {
        add_question($activity);
    } else if ($module === 'lesson') {
        $generator->get_plugin_generator('mod_lesson')->create_question_truefalse($activity);
    }
    return ['criteriatype' => COMPLETION_CRITERIA_TYPE_ACTIVITY, 'module' => $module, 'moduleinstance' => $activity->cmid];
}

function get_activity(stdClass $course, string $name): ?cm_info {
    return current(array_filter(get_fast_modinfo($course)->get_cms(), fn($activity) => $activity->name === $name)) ?: null;
}

// Does an activity now, with the teacher's part in it.
function train(stdClass $user, stdClass $course, string $name, bool $passes): void {
    $activity = get_activity($course, $name);
    if ($name === 'workbook') {
        hand_in($user, $course, $activity);
    }
    match (strtok($name, ' ')) {
        'quiz' => finish_attempt($user, $course, $name, time(), $passes),
        'lesson' => take_lesson($user, $activity, $passes),
        'h5p' => finish_h5p($user, $activity, $passes),
        'scorm' => track_scorm($user, $activity, $passes ? 'passed' : 'failed'),
        'workbook', 'practical' => give_mark($user, $course, $name, $passes),
        'class' => mark_register($user, $course, time(), $passes),
        'forum' => post_in_forum($user, $course, $activity),
        'page' => (new completion_info($course))->set_module_viewed($activity, $user->id),
        'tick' => tick($user, $activity, false),
        'sign-off' => sign_off($user, $course),
    };
}

function finish_h5p(stdClass $user, cm_info $activity, bool $passes): void {
    core\session\manager::set_user($user);
    $statement = new core_xapi\local\statement();
    $statement->set_actor(core_xapi\local\statement\item_agent::create_from_user($user));
    $statement->set_verb(core_xapi\local\statement\item_verb::create_from_id('http://adlnet.gov/expapi/verbs/completed'));
    $definition = core_xapi\local\statement\item_definition::create_from_data((object) ['interactionType' => 'compound']);
    $statement->set_object(core_xapi\local\statement\item_activity::create_from_id($activity->context->id, $definition));
    $statement->set_result(core_xapi\local\statement\item_result::create_from_data((object) [
        'completion' => true, 'success' => $passes, 'score' => (object) ['min' => 0, 'max' => 1, 'raw' => (int) $passes],
    ]));
    core_xapi\handler::create('mod_h5pactivity')->statement_to_event($statement)->trigger();
}

// Starts a new attempt as the player does, and reports a status.
function track_scorm(stdClass $user, cm_info $activity, string $status): void {
    global $DB;
    $scoid = $DB->get_field('scorm_scoes', 'id', ['scorm' => $activity->instance, 'scormtype' => 'sco'], MUST_EXIST);
    $number = $DB->get_field('scorm_attempt', 'MAX(attempt)', ['scormid' => $activity->instance, 'userid' => $user->id]) + 1;
    scorm_insert_track($user->id, $activity->instance, $scoid, $number, 'x.start.time', time());
    scorm_insert_track($user->id, $activity->instance, $scoid, $number, 'cmi.core.lesson_status', $status);
}

// Works through the old attempt for twenty minutes, and ends with the status that it had.
function retake_package(stdClass $user, cm_info $activity): void {
    global $DB;
    core\session\manager::set_user($user);
    $scorm = $DB->get_record('scorm', ['id' => $activity->instance], '*', MUST_EXIST);
    $sco = $DB->get_record('scorm_scoes', ['scorm' => $scorm->id, 'scormtype' => 'sco'], '*', MUST_EXIST);
    scorm_launch_sco($scorm, $sco, $activity, $activity->context, $sco->launch);
    $values = ['cmi.core.lesson_status' => 'passed', 'cmi.suspend_data' => time(), 'cmi.core.total_time' => '00:20:00'];
    foreach ($values as $element => $value) {
        scorm_insert_track($user->id, $scorm->id, $sco->id, 1, $element, $value);
    }
}

function close_quiz(cm_info $activity, string $how): void {
    global $DB;
    $until = ['op' => '&', 'c' => [['type' => 'date', 'd' => '<', 't' => time() - 1]], 'showc' => [true]];
    match ($how) {
        'hidden' => $DB->set_field('course_modules', 'visible', 0, ['id' => $activity->id]),
        'closed' => $DB->set_field('quiz', 'timeclose', time() - 1, ['id' => $activity->instance]),
        'restricted' => $DB->set_field('course_modules', 'availability', json_encode($until), ['id' => $activity->id]),
    };
    rebuild_course_cache($activity->course);
    core\event\course_module_updated::create_from_cm($activity)->trigger();
}

function hand_in(stdClass $user, stdClass $course, cm_info $activity): void {
    core\session\manager::set_user($user);
    $text = ['text' => 'Written at ' . time(), 'format' => FORMAT_HTML, 'itemid' => file_get_unused_draft_itemid()];
    $notices = [];
    if (!(new assign($activity->context, $activity, $course))->save_submission((object) ['onlinetext_editor' => $text], $notices)) {
        throw new coding_exception(implode(' ', $notices));
    }
    core\session\manager::set_user(get_admin());
}

// A pass is one point above the last, because entering the same mark again changes nothing in the gradebook.
function give_mark(stdClass $user, stdClass $course, string $name, bool $passes): void {
    $item = grade_item::fetch(['courseid' => $course->id, 'itemname' => $name]);
    $points = $passes ? max(80, $item->get_grade($user->id, false)->finalgrade + 1) : 20;
    save_mark($user->id, $course, $item, $points, '');
}

function save_mark(int $userid, stdClass $course, grade_item $item, float $points, string $comment): void {
    if ($item->itemmodule !== 'assign') {
        $item->update_final_grade($userid, $points, 'gradebook', $comment);
        return;
    }
    $activity = get_activity($course, $item->itemname);
    $feedback = ['text' => $comment, 'format' => FORMAT_HTML, 'itemid' => file_get_unused_draft_itemid()];
    (new assign($activity->context, $activity, $course))->save_grade($userid, (object) [
        'grade' => $points, 'attemptnumber' => -1, 'sendstudentnotifications' => false,
        'assignfeedbackcomments_editor' => $feedback,
    ]);
}

// Books the user on the session of a day, unless they are, and marks its register now.
function mark_register(stdClass $user, stdClass $course, int $time, bool $attended): void {
    global $CFG, $DB;
    require_once("$CFG->dirroot/mod/facetoface/lib.php");
    $class = $DB->get_record('facetoface', ['course' => $course->id], '*', MUST_EXIST);
    $start = usergetmidnight($time) + 5 * HOURSECS;
    $where = 'timestart = ? AND sessionid IN (SELECT id FROM {facetoface_sessions} WHERE facetoface = ?)';
    $id = $DB->get_field_select('facetoface_sessions_dates', 'sessionid', $where, [$start, $class->id]);
    $values = ['capacity' => 100, 'datetimeknown' => 1, 'duration' => 1, 'normalcost' => 0, 'discountcost' => 0, 'details' => ''];
    $dates = [(object) ['timestart' => $start, 'timefinish' => $start + HOURSECS]];
    $id = $id ?: facetoface_add_session((object) ($values + ['facetoface' => $class->id, 'allowoverbook' => 0]), $dates);
    $booking = ['sessionid' => $id, 'userid' => $user->id];
    if (!$DB->record_exists('facetoface_signups', $booking)) {
        facetoface_user_signup(facetoface_get_session($id), $class, $course, '', MDL_F2F_TEXT, MDL_F2F_STATUS_BOOKED, $user->id);
    }
    $field = 'submissionid_' . $DB->get_field('facetoface_signups', 'id', $booking);
    $status = $attended ? MDL_F2F_STATUS_FULLY_ATTENDED : MDL_F2F_STATUS_NO_SHOW;
    facetoface_take_attendance((object) ['s' => $id, $field => $status]) || throw new coding_exception('the register was refused');
}

function post_in_forum(stdClass $user, stdClass $course, cm_info $activity): void {
    $generator = (new testing_data_generator())->get_plugin_generator('mod_forum');
    $generator->create_discussion(['course' => $course->id, 'forum' => $activity->instance, 'userid' => $user->id]);
    (new completion_info($course))->update_state($activity, COMPLETION_COMPLETE, $user->id);
}

// The button of an activity that is done already has to be pressed twice.
function tick(stdClass $user, cm_info $activity, bool $isoverride): void {
    core\session\manager::set_user($isoverride ? get_admin() : $user);
    foreach ([COMPLETION_INCOMPLETE, COMPLETION_COMPLETE] as $state) {
        (new completion_info($activity->get_course()))->update_state($activity, $state, $user->id, $isoverride);
    }
}

function sign_off(stdClass $user, stdClass $course): void {
    $completion = (new completion_info($course))->get_completion($user->id, COMPLETION_CRITERIA_TYPE_ROLE);
    $completion->get_criteria()->complete($completion);
}

// Does what saving an activity's settings does once its completion has been unlocked.
function unlock_activities(stdClass $course): void {
    foreach (get_fast_modinfo($course)->get_cms() as $activity) {
        if ($activity->completion) {
            (new completion_info($course))->reset_all_state($activity);
            core\event\course_module_updated::create_from_cm($activity)->trigger();
        }
    }
}

// Moodle's task completes a course only from criteria that were met in an earlier second.
function run_completion_tasks(): void {
    global $DB;
    (new core\task\completion_regular_task())->execute();
    $DB->set_field_select('course_completions', 'reaggregate', time() - 1, 'reaggregate > 0');
    aggregate_completions(0);
    run_checks();
}

// Runs each scheduled task that is enabled, and then the ad hoc ones.
function run_whole_cron(): void {
    core\cron::setup_user();
    foreach (core\task\manager::get_all_scheduled_tasks() as $task) {
        if (!$task->get_disabled() && $task->is_component_enabled()) {
            $task->execute();
        }
    }
    // Moodle runs none if its caches were cleared after the process began, and a story's clock goes backwards.
    core\cron::run_adhoc_tasks(time(), 0, false, startprocesstime: PHP_INT_MAX);
}

function run_checks(): void {
    global $DB;
    foreach ($DB->get_records('task_adhoc', ['component' => 'local_esrbridge'], 'id') as $row) {
        core\task\manager::adhoc_task_from_record($row)->execute();
        $DB->delete_records('task_adhoc', ['id' => $row->id]);
    }
}
