<?php
// What teachers and administrators do to a course that can create, re-date or delete a completion, for moodle_admin.php.

function do_upkeep(string $action, stdClass $user, stdClass $course): void {
    match ($action) {
        'unlock activities' => unlock_activities($course),
        'edit in bulk' => edit_completion_in_bulk($course),
        'save criteria' => save_criteria($course),
        'reset course' => reset_course_userdata((object) ['id' => $course->id, 'reset_completion' => 1]),
        'regrade' => regrade_course($course),
        'rescale' => rescale_grades($course),
        'comment' => comment_on_marks($user, $course),
        'comment with recompletion' => comment_with_recompletion($user, $course),
        'save registers' => save_registers($user, $course),
        'mark absent' => get_activity($course, 'class') && mark_register($user, $course, time(), false),
        'enrol again' => enrol_again($user, $course, false),
        'recover grades' => enrol_again($user, $course, true),
    };
}

function edit_completion_in_bulk(stdClass $course): void {
    $ids = array_keys(get_fast_modinfo($course)->get_cms());
    $values = ['cmid' => $ids, 'completion' => COMPLETION_TRACKING_AUTOMATIC, 'completionexpected' => time() + YEARSECS];
    (new core_completion\manager($course->id))->apply_completion((object) $values, false);
}

// The course's completion settings are unlocked and saved unchanged, which gives the criteria new ids.
function save_criteria(stdClass $course): void {
    global $DB;
    $criteria = $DB->get_records('course_completion_criteria', ['course' => $course->id]);
    (new completion_info($course))->clear_criteria();
    $DB->insert_records('course_completion_criteria', $criteria);
    core\event\course_completion_updated::create(['context' => context_course::instance($course->id)])->trigger();
}

function regrade_course(stdClass $course): void {
    global $DB;
    foreach ($DB->get_fieldset('quiz', 'id', ['course' => $course->id]) as $id) {
        $calculator = mod_quiz\quiz_settings::create($id)->get_grade_calculator();
        $calculator->recompute_all_attempt_sumgrades();
        $calculator->recompute_all_final_grades();
    }
    grade_grab_course_grades($course->id);
    grade_force_full_regrading($course->id);
    grade_regrade_final_grades($course->id);
}

// Raises the full marks by a tenth, with the existing grades.
function rescale_grades(stdClass $course): void {
    global $DB;
    foreach (grade_item::fetch_all(['courseid' => $course->id]) ?: [] as $item) {
        $old = (float) $item->grademax;
        $new = round($old * 1.1);
        if ($item->itemmodule === 'quiz') {
            mod_quiz\quiz_settings::create($item->iteminstance)->get_grade_calculator()->update_quiz_maximum_grade($new);
        } else if ($item->itemmodule === 'assign') {
            $DB->set_field('assign', 'grade', $new, ['id' => $item->iteminstance]);
            $activity = get_activity($course, $item->itemname);
            component_callback('mod_assign', 'rescale_activity_grades', [$course, $activity, 0, $old, 0, $new]);
        } else if ($item->itemtype === 'manual') {
            $item->grademax = $new;
            $item->update();
            $item->rescale_grades_keep_percentage(0, $old, 0, $new, 'gradebook');
        }
    }
    grade_regrade_final_grades($course->id);
}

function comment_on_marks(stdClass $user, stdClass $course): void {
    global $DB;
    foreach (grade_item::fetch_all(['courseid' => $course->id]) ?: [] as $item) {
        $points = $item->itemmodule === 'assign'
            ? $DB->get_field('assign_grades', 'grade', ['assignment' => $item->iteminstance, 'userid' => $user->id])
            : $item->get_grade($user->id, false)->finalgrade;
        if ($points > 0 && $item->itemtype !== 'course') {
            save_mark($user->id, $course, $item, $points, 'Checked at ' . time());
        }
    }
}

// The plugin recompletion has an option that dates a completion again whenever an assignment's mark is saved.
function comment_with_recompletion(stdClass $user, stdClass $course): void {
    global $DB;
    foreach (['recompletiontype' => 'ondemand', 'assignevent' => 1] as $name => $value) {
        $DB->insert_record('local_recompletion_config', ['course' => $course->id, 'name' => $name, 'value' => $value]);
    }
    comment_on_marks($user, $course);
    $DB->delete_records('local_recompletion_config', ['course' => $course->id]);
}

function save_registers(stdClass $user, stdClass $course): void {
    global $DB;
    $sql = 'SELECT d.timestart, t.statuscode
              FROM {facetoface_signups} b
              JOIN {facetoface_signups_status} t ON t.signupid = b.id AND t.superceded = 0
              JOIN {facetoface_sessions_dates} d ON d.sessionid = b.sessionid
              JOIN {facetoface_sessions} s ON s.id = b.sessionid AND s.facetoface = ?
             WHERE b.userid = ?';
    foreach ($DB->get_records_sql_menu($sql, [get_activity($course, 'class')->instance ?? 0, $user->id]) as $time => $status) {
        mark_register($user, $course, $time, $status == 100);
    }
}

function enrol_again(stdClass $user, stdClass $course, bool $recoversgrades): void {
    global $CFG;
    $CFG->recovergradesdefault = $recoversgrades;
    enrol_get_plugin('manual')->unenrol_user(get_manual_instance($course), $user->id);
    enrol_quietly($user, $course);
}
