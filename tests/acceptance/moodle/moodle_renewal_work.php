<?php
// Unfinished work, and certificates, for moodle_admin.php.

require_once("$CFG->dirroot/mod/lesson/locallib.php");

function begin_work(stdClass $user, stdClass $course, string $name): void {
    $activity = get_activity($course, $name);
    core\session\manager::set_user($user);
    match ($name) {
        'quiz' => begin_quiz($user, $activity),
        'scorm' => track_scorm($user, $activity, 'incomplete'),
        'h5p' => core_xapi\handler::create('mod_h5pactivity')->save_state(create_h5p_state($user, $activity)),
        'lesson' => answer_lesson($user, $activity, true),
        'workbook' => hand_in($user, $course, $activity),
    };
}

// Passes the work that was begun, and returns the number of its attempt, or 0 if Moodle does not offer it any more.
function finish_work(stdClass $user, stdClass $course, string $name): int {
    $activity = get_activity($course, $name);
    core\session\manager::set_user($name === 'workbook' ? get_admin() : $user);
    return match ($name) {
        'quiz' => resume_quiz($user, $activity),
        'scorm' => resume_scorm($user, $activity),
        'h5p' => resume_h5p($user, $activity),
        'lesson' => end_lesson($user, $activity),
        'workbook' => mark_from_queue($user, $activity),
    };
}

function begin_quiz(stdClass $user, cm_info $activity): void {
    $number = count(quiz_get_user_attempts($activity->instance, $user->id, 'all')) + 1;
    $row = quiz_prepare_and_start_new_attempt(mod_quiz\quiz_settings::create($activity->instance, $user->id), $number, null);
    mod_quiz\quiz_attempt::create($row->id)->process_submitted_actions(time(), false, [1 => ['answer' => 1]]);
}

function resume_quiz(stdClass $user, cm_info $activity): int {
    $row = quiz_get_user_attempt_unfinished($activity->instance, $user->id);
    if (!$row) {
        return 0;
    }
    mod_quiz\quiz_attempt::create($row->id)->process_finish(time(), false);
    return $row->attempt;
}

function resume_scorm(stdClass $user, cm_info $activity): int {
    global $DB;
    $scoid = $DB->get_field('scorm_scoes', 'id', ['scorm' => $activity->instance, 'scormtype' => 'sco'], MUST_EXIST);
    $number = scorm_get_last_attempt($activity->instance, $user->id);
    if ((scorm_get_tracks($scoid, $user->id, $number)->status ?? '') !== 'incomplete') {
        return 0;
    }
    scorm_insert_track($user->id, $activity->instance, $scoid, $number, 'cmi.core.lesson_status', 'passed');
    return $number;
}

function create_h5p_state(stdClass $user, cm_info $activity): core_xapi\local\state {
    $agent = core_xapi\local\statement\item_agent::create_from_user($user);
    $item = core_xapi\local\statement\item_activity::create_from_id($activity->context->id);
    return new core_xapi\local\state($agent, $item, 'state', (object) ['h5p' => '{"progress": 3}'], null);
}

function resume_h5p(stdClass $user, cm_info $activity): int {
    global $DB;
    if (!core_xapi\handler::create('mod_h5pactivity')->load_state(create_h5p_state($user, $activity))) {
        return 0;
    }
    finish_h5p($user, $activity, true);
    return $DB->get_field('h5pactivity_attempts', 'MAX(attempt)', ['h5pactivityid' => $activity->instance, 'userid' => $user->id]);
}

function take_lesson(stdClass $user, cm_info $activity, bool $passes): void {
    core\session\manager::set_user($user);
    answer_lesson($user, $activity, $passes);
    end_lesson($user, $activity);
}

// Starts a lesson, and submits the form of its one question.
function answer_lesson(stdClass $user, cm_info $activity, bool $passes): void {
    global $PAGE;
    $PAGE->set_cm($activity);
    $PAGE->set_url($activity->url);
    $lesson = lesson::load($activity->instance);
    $lesson->start_timer();
    $page = current($lesson->load_all_pages());
    $answer = array_values($page->get_answers())[$passes ? 0 : 1];
    lesson_display_answer_form_truefalse::mock_submit(['answerid' => $answer->id]);
    $lesson->process_page_responses($page);
}

function end_lesson(stdClass $user, cm_info $activity): int {
    $lesson = lesson::load($activity->instance);
    $retries = $lesson->count_user_retries($user->id);
    if (!$lesson->get_attempts($retries)) {
        return 0;
    }
    $lesson->process_eol_page('');
    return $retries + 1;
}

function mark_from_queue(stdClass $user, cm_info $activity): int {
    $assignment = new assign($activity->context, $activity, $activity->get_course());
    $queued = $assignment->count_submissions_need_grading();
    $submission = $assignment->get_user_submission($user->id, false);
    if (!$submission) {
        return 0;
    }
    give_mark($user, $activity->get_course(), $activity->name, true);
    return $assignment->count_submissions_need_grading() < $queued ? $submission->attemptnumber + 1 : 0;
}

// Has local_recompletion delete all attempts and grades whenever it is asked to reset the course.
function enable_recompletion(stdClass $course): void {
    global $DB;
    $settings = ['recompletiontype' => 'ondemand', 'deletegradedata' => 1, 'assign' => 2];
    foreach (['quiz', 'scorm', 'lesson', 'h5pactivity'] as $module) {
        $settings += [$module => 1, "archive$module" => 0];
    }
    foreach ($settings as $name => $value) {
        $DB->insert_record('local_recompletion_config', ['course' => $course->id, 'name' => $name, 'value' => $value]);
    }
}

// Returns the issue that a download shows. The course is first given a certificate that anyone may open.
function open_certificate(stdClass $user, stdClass $course): stdClass {
    global $DB;
    $id = $DB->get_field('customcert', 'id', ['course' => $course->id])
        ?: (new testing_data_generator())->create_module('customcert', ['course' => $course->id, 'name' => 'certificate'])->id;
    $key = ['userid' => $user->id, 'customcertid' => $id];
    if (!$DB->record_exists('customcert_issues', $key)) {
        mod_customcert\certificate::issue_certificate($id, $user->id);
    }
    return $DB->get_record('customcert_issues', $key, '*', MUST_EXIST);
}

// Returns what the top of the course's page tells a learner. A script's work is checked by cron, so that runs first.
function read_notice(stdClass $user, stdClass $course): string {
    global $PAGE;
    run_checks();
    core\session\manager::set_user($user);
    $PAGE->set_course($course);
    $PAGE->set_url('/course/view.php', ['id' => $course->id]);
    core\di::get(core\hook\manager::class)->dispatch(new core\hook\output\before_http_headers($PAGE->get_renderer('core')));
    return implode(' ', array_map(fn($notification) => $notification->get_message(), core\notification::fetch()));
}
