<?php
// Courses with quizzes, and learners' work in them, for moodle_admin.php.

require_once("$CFG->libdir/gradelib.php");
require_once("$CFG->dirroot/mod/quiz/locallib.php");

// Adds a course whose criteria are quizzes with one question, beside a practice quiz, a survey and a manual grade item.
function add_assessed_course(string $idnumber, int $quizzes): void {
    global $CFG, $DB;
    require_once("$CFG->libdir/testing/generator/lib.php");
    $generator = new testing_data_generator();
    $names = ['fullname' => "$idnumber training", 'shortname' => $idnumber, 'idnumber' => $idnumber];
    $course = create_course((object) ($names + ['category' => 1, 'enablecompletion' => 1, 'numsections' => 1, 'startdate' => 0]));
    foreach ([...array_map(fn($number) => "quiz $number", range(1, $quizzes)), 'practice'] as $name) {
        $quiz = $generator->create_module('quiz', [
            'course' => $course->id, 'name' => $name, 'grade' => 10, 'gradepass' => 8,
            'completion' => COMPLETION_TRACKING_AUTOMATIC, 'completionusegrade' => 1, 'completionpassgrade' => 1,
        ]);
        add_question($quiz);
        if ($name !== 'practice') {
            $DB->insert_record('course_completion_criteria', [
                'course' => $course->id, 'criteriatype' => COMPLETION_CRITERIA_TYPE_ACTIVITY, 'module' => 'quiz',
                'moduleinstance' => $quiz->cmid,
            ]);
        }
    }
    $generator->create_module('feedback', ['course' => $course->id, 'name' => 'survey']);
    $generator->create_grade_item(['courseid' => $course->id, 'itemname' => 'observation']);
}

function add_question(stdClass $quiz): void {
    global $DB;
    $context = context_module::instance($quiz->cmid);
    $categoryid = $DB->insert_record('question_categories', [
        'name' => 'Questions', 'contextid' => $context->id, 'info' => '', 'stamp' => make_unique_id_code(),
        'parent' => question_get_top_category($context->id, true)->id,
    ]);
    $text = fn($text) => ['text' => $text, 'format' => FORMAT_HTML];
    $question = question_bank::get_qtype('truefalse')->save_question((object) ['qtype' => 'truefalse'], (object) [
        'category' => "$categoryid,$context->id", 'name' => 'Fire is hot', 'questiontext' => $text('Fire is hot.'),
        'generalfeedback' => $text(''), 'feedbacktrue' => $text(''), 'feedbackfalse' => $text(''), 'correctanswer' => 1,
        'defaultmark' => 1, 'penalty' => 1,
    ]);
    quiz_add_quiz_question($question->id, $quiz);
    mod_quiz\quiz_settings::create($quiz->id)->get_grade_calculator()->recompute_quiz_sumgrades();
}

// Takes a quiz through Moodle's own attempt, or answers the survey.
function finish_attempt(stdClass $user, stdClass $course, string $name, int $time, bool $passes): void {
    global $DB;
    if ($name === 'survey') {
        $feedback = $DB->get_field('feedback', 'id', ['course' => $course->id], MUST_EXIST);
        $id = $DB->insert_record('feedback_completed', ['feedback' => $feedback, 'userid' => $user->id, 'timemodified' => $time]);
        $DB->insert_record('feedback_value', ['completed' => $id, 'value' => 'Too long']);
        return;
    }
    core\session\manager::set_user($user);
    $quiz = mod_quiz\quiz_settings::create($DB->get_field('quiz', 'id', ['course' => $course->id, 'name' => $name]), $user->id);
    $number = $DB->count_records('quiz_attempts', ['quiz' => $quiz->get_quizid(), 'userid' => $user->id]) + 1;
    $attempt = mod_quiz\quiz_attempt::create(quiz_prepare_and_start_new_attempt($quiz, $number, null)->id);
    $attempt->process_submitted_actions($time, false, [1 => ['answer' => (int) $passes]]);
    $columns = [
        'course_modules_completion' => 'timemodified', 'course_completion_crit_compl' => 'timecompleted',
        'course_completions' => 'timecompleted',
    ];
    $read = fn($table) => $DB->get_records_menu($table, ['userid' => $user->id], '', "id, $columns[$table]");
    $before = array_combine(array_keys($columns), array_map($read, array_keys($columns)));
    $attempt->process_finish($time, false);
    // Moodle dates progress by its own clock.
    foreach ($columns as $table => $column) {
        foreach (array_keys(array_filter(array_diff_assoc($read($table), $before[$table]))) as $id) {
            $DB->set_field($table, $column, $time, ['id' => $id]);
        }
    }
    cache_helper::purge_by_definition('core', 'coursecompletion');
}

// Returns each table of learners' work with its rows. Totals are left out, because Moodle calculates them.
function list_work(): array {
    global $DB;
    $conditions = array_fill_keys([
        'quiz_attempts', 'quiz_grades', 'question_attempts', 'question_attempt_steps', 'question_attempt_step_data',
        'feedback_completed', 'feedback_value', 'course_modules_completion', 'course_completion_crit_compl', 'course_completions',
        'scorm_attempt', 'scorm_scoes_value', 'h5pactivity_attempts', 'h5pactivity_attempts_results', 'xapi_states',
        'lesson_attempts', 'lesson_grades', 'lesson_timer', 'assign_submission', 'assignsubmission_onlinetext', 'assign_grades',
        'assignfeedback_comments', 'assign_user_flags',
    ], '');
    $conditions['grade_grades'] = "finalgrade IS NOT NULL AND itemid IN (SELECT id FROM {grade_items} WHERE itemtype <> 'course')";
    $read = fn($table, $where) => [$table, array_values($DB->get_records_select($table, $where))];
    return array_map($read, array_keys($conditions), $conditions);
}
