<?php
// Acts on a test site as a learner or an administrator: php moodle_admin.php FOLDER ACTION, with JSON on standard input.

define('CLI_SCRIPT', true);
require($argv[1] . '/config.php');
foreach (['course/lib', 'course/modlib', 'user/lib', 'user/profile/lib', 'user/profile/definelib', 'lib/completionlib'] as $library) {
    require_once("$CFG->dirroot/$library.php");
}

use local_esrbridge\clock;
use local_esrbridge\completions;
use local_esrbridge\confirmations;
use local_esrbridge\resets;
use local_esrbridge\work;
use local_esrbridge\writes;

require(__DIR__ . '/moodle_upkeep.php');
require(__DIR__ . '/moodle_badges.php');
require(__DIR__ . '/moodle_backups.php');
require(__DIR__ . '/moodle_privacy.php');
require(__DIR__ . '/moodle_work.php');
require(__DIR__ . '/moodle_renewal_work.php');
require(__DIR__ . '/moodle_activities.php');
require(__DIR__ . '/moodle_pages.php');

core\session\manager::set_user(get_admin());
$input = json_decode(stream_get_contents(STDIN), true);
if (isset($input['user'])) {
    $column = is_int($input['user']) ? 'id' : 'idnumber';
    $user = $DB->get_record('user', [$column => $input['user'], 'deleted' => 0], '*', MUST_EXIST);
}
$isnamed = "idnumber = ? OR (idnumber = '' AND fullname = ?)";
$course = isset($input['course']) ? $DB->get_record_select('course', $isnamed, [$input['course'], $input['course']], '*', MUST_EXIST) : null;
$key = isset($user, $course) ? ['userid' => $user->id, 'course' => $course->id] : [];

function get_manual_instance(stdClass $course): stdClass {
    global $DB;
    return $DB->get_record('enrol', ['courseid' => $course->id, 'enrol' => 'manual'], '*', MUST_EXIST);
}

function enrol_quietly(stdClass $user, stdClass $course): void {
    $instance = get_manual_instance($course);
    $instance->customint1 = 0;
    enrol_get_plugin('manual')->enrol_user($instance, $user->id, $instance->roleid);
}

// Uses the plugin recompletion if the site has it, and otherwise deletes the same rows.
function reset_course(stdClass $user, stdClass $course): void {
    global $CFG, $DB;
    if (core_component::get_component_directory('local_recompletion')) {
        require_once("$CFG->dirroot/local/recompletion/locallib.php");
        $config = local_recompletion_get_config($course);
        $config->recompletiontype = 'ondemand';
        set_config('forcearchivecompletiondata', 0, 'local_recompletion');
        (new local_recompletion\task\check_recompletion())->reset_user($user->id, $course, $config);
        return;
    }
    $key = ['userid' => $user->id, 'course' => $course->id];
    $DB->delete_records('course_completions', $key);
    $DB->delete_records('course_completion_crit_compl', $key);
    $where = 'userid = :userid AND coursemoduleid IN (SELECT id FROM {course_modules} WHERE course = :course)';
    $DB->delete_records_select('course_modules_completion', $where, $key);
    local_esrbridge\lost_completions::record_reset($course->id, $user->id);
    cache_helper::purge_by_definition('core', 'coursecompletion');
    cache_helper::purge_by_definition('core', 'completion');
}

switch ($argv[2]) {
    case 'table_prefix':
        echo $CFG->prefix;
        break;
    case 'purge_caches':
        cache_helper::purge_all();
        break;
    case 'uninstall':
        require_once("$CFG->libdir/adminlib.php");
        uninstall_plugin('local', 'esrbridge');
        break;
    case 'install':
        require_once("$CFG->libdir/upgradelib.php");
        upgrade_noncore(false);
        break;
    case 'set_up':
        // Stories run the nightly task when they need it, and their clock jumps, so cron is made to look alive.
        set_config('lastcronstart', time() + 20 * YEARSECS, 'tool_task');
        $DB->set_field('task_scheduled', 'nextruntime', time() + 20 * YEARSECS);
        set_config('timeinstalled', time(), 'local_esrbridge');
        set_config('renewaldays', 0, 'local_esrbridge'); // A story that needs them sets them.
        local_esrbridge\site_options::set('reminders', false);
        $token = local_esrbridge\setup::run(0, true);
        echo json_encode(['token' => $token, 'url' => $CFG->wwwroot, 'framework' => (int) get_config('local_esrbridge', 'framework')]);
        break;
    case 'add_course':
        $course = create_course((object) [
            'fullname' => $input['name'], 'shortname' => $input['idnumber'] ?: $input['name'], 'idnumber' => $input['idnumber'], 'category' => 1,
            'enablecompletion' => 1, 'numsections' => 1, 'startdate' => 0,
        ]);
        $activity = create_module((object) [
            'modulename' => 'page', 'course' => $course->id, 'section' => 1, 'visible' => 1, 'name' => 'Lesson',
            'introeditor' => ['text' => '', 'format' => FORMAT_HTML, 'itemid' => 0], 'content' => 'Read this.',
            'contentformat' => FORMAT_HTML, 'display' => 0, 'printintro' => 0, 'printlastmodified' => 0,
            'completion' => COMPLETION_TRACKING_MANUAL, 'cmidnumber' => '',
        ]);
        $DB->insert_record('course_completion_criteria', [
            'course' => $course->id, 'criteriatype' => COMPLETION_CRITERIA_TYPE_ACTIVITY, 'module' => 'page',
            'moduleinstance' => $activity->coursemodule,
        ]);
        $DB->set_field('enrol', 'customint1', ENROL_SEND_EMAIL_FROM_NOREPLY, ['id' => get_manual_instance($course)->id]);
        local_esrbridge\courses::set_months($course->id, $input['months']);
        break;
    case 'set_period':
        local_esrbridge\courses::set_months($course->id, $input['months']);
        set_config('renewaldays', $input['days'], 'local_esrbridge');
        break;
    case 'turn_on_reminders':
        local_esrbridge\site_options::set('reminders', true);
        break;
    case 'allow_sign_in':
        echo allow_sign_in($user, $input['password']);
        break;
    case 'filter_passwords':
        $works = fn($password) => validate_internal_user_password($user, $password);
        echo json_encode(array_values(array_filter($input['passwords'], $works)));
        break;
    case 'allow_lasting_logins':
    case 'time_out_last_session':
        // Only Totara remembers a login beyond its session.
        break;
    case 'sign_in_to_app':
        $service = $DB->get_record('external_services', ['shortname' => MOODLE_OFFICIAL_MOBILE_SERVICE], '*', MUST_EXIST);
        echo core_external\util::generate_token(EXTERNAL_TOKEN_PERMANENT, $service, $user->id, context_system::instance());
        break;
    case 'accepts_app_key':
        echo $DB->record_exists('external_tokens', ['token' => $input['key']]) ? 'yes' : '';
        break;
    case 'train_everywhere':
        train_everywhere($input['keys']);
        break;
    case 'show_plugin':
        set_config('timesetup', $input['shows'] ? time() : 0, 'local_esrbridge');
        break;
    case 'add_manager':
        echo add_manager();
        break;
    case 'add_locked_certificate':
        add_locked_certificate($course, get_activity($course, $input['key']));
        break;
    case 'add_mailed_certificate':
        add_mailed_certificate($course, get_activity($course, $input['key']));
        break;
    case 'give_package_content':
        give_package_content(get_activity($course, 'scorm'), $input['html']);
        break;
    case 'attach_workbook':
        attach_workbook($user, get_activity($course, 'workbook'), $input['name'], $input['content']);
        break;
    case 'add_competency':
        core_competency\api::create_competency((object) [
            'shortname' => $input['idnumber'], 'idnumber' => $input['idnumber'], 'description' => '',
            'competencyframeworkid' => get_config('local_esrbridge', 'framework'),
        ]);
        break;
    case 'define_field':
        $field = ['shortname' => $input['name']];
        if (!$DB->record_exists('user_info_field', $field)) {
            $DB->insert_record('user_info_field', $field + [
                'name' => $input['name'], 'datatype' => $input['kind'] === 'date' ? 'datetime' : 'text',
                'categoryid' => $DB->get_field('user_info_category', 'MIN(id)', []), 'param1' => 1900, 'param2' => 2100,
            ]);
        }
        $DB->set_field('user_info_field', 'visible', $input['visible'] ? PROFILE_VISIBLE_ALL : PROFILE_VISIBLE_NONE, $field);
        profile_purge_user_fields_cache();
        break;
    case 'add_accounts':
        $ids = [];
        foreach ($input['users'] as $values) {
            $fixed = ['confirmed' => 1, 'mnethostid' => $CFG->mnet_localhost_id, 'password' => AUTH_PASSWORD_NOT_CACHED];
            $ids[] = $id = $DB->insert_record('user', $values + $fixed);
            context_user::instance($id);
            profile_save_data((object) (['id' => $id] + array_combine(
                array_map(fn($name) => "profile_field_$name", array_keys($values['fields'])),
                $values['fields']
            )));
        }
        echo json_encode($ids);
        break;
    case 'edit_account':
        $DB->update_record('user', ['id' => $user->id] + $input['values']);
        break;
    case 'delete_account':
        delete_user($user);
        break;
    case 'merge_accounts':
        if ($folder = core_component::get_component_directory('tool_mergeusers')) {
            require_once("$folder/lib/autoload.php");
            (new MergeUserTool())->merge($input['kept'], $user->id);
            break;
        }
        $DB->set_field('local_esrbridge_link', 'userid', $input['kept'], ['userid' => $user->id]);
        $DB->set_field('user', 'suspended', 1, ['id' => $user->id]);
        break;
    case 'enrol':
        enrol_quietly($user, $course);
        break;
    case 'unenrol':
        enrol_get_plugin('manual')->unenrol_user(get_manual_instance($course), $user->id);
        break;
    case 'complete':
        enrol_quietly($user, $course);
        if ($input['resets'] && $DB->get_field('course_completions', 'timecompleted', $key)) {
            reset_course($user, $course);
        }
        $criterion = $DB->get_record('course_completion_criteria', ['course' => $course->id], '*', MUST_EXIST);
        $DB->insert_record('course_modules_completion', [
            'coursemoduleid' => $criterion->moduleinstance, 'userid' => $user->id, 'completionstate' => COMPLETION_COMPLETE,
            'timemodified' => $input['time'],
        ]);
        aggregate_completions(core_completion\api::mark_course_completions_activity_criteria($key + ['courseid' => $course->id]));
        break;
    case 'correct':
        if ($input['time'] && clock::day((int) $DB->get_field('course_completions', 'timecompleted', $key)) === $input['day']) {
            $DB->set_field('course_completions', 'timecompleted', $input['time'], $key);
            cache_helper::purge_by_definition('core', 'coursecompletion');
        } else {
            $record = local_esrbridge\training_page::load_ledgers($user->id)[$course->id]->records[$input['day']];
            writes::run_locked(fn() => completions::correct($record, $input['time']));
        }
        break;
    case 'edit_expiry':
        $copy = ['userid' => $user->id, 'courseid' => $course->id, 'state' => 'current', 'origin' => 'bridge'];
        $id = $DB->get_field('local_esrbridge_record', 'id', $copy, MUST_EXIST);
        $time = clock::midnight($input['day']);
        $DB->update_record('local_esrbridge_record', ['id' => $id, 'timelimit' => $time, 'timeexpires' => $time]);
        break;
    case 'edit_evidence_expiry':
        $id = $DB->get_field('local_esrbridge_evidence', 'id', ['userid' => $user->id, 'reference' => $input['reference']], MUST_EXIST);
        $DB->set_field('local_esrbridge_evidence', 'timeexpires', clock::midnight($input['day']), ['id' => $id]);
        break;
    case 'delete_row':
        $DB->delete_records('course_completions', $key);
        cache_helper::purge_by_definition('core', 'coursecompletion');
        break;
    case 'reset':
        reset_course($user, $course);
        break;
    case 'unlock':
        (new completion_info($course))->delete_course_completion_data();
        break;
    case 'run_task':
        (new local_esrbridge\task\expire_training())->execute();
        break;
    case 'run_whole_cron':
        run_whole_cron();
        break;
    case 'set_mail_server':
        set_config('smtphosts', $input['host']);
        break;
    case 'run_completion_task':
        run_completion_tasks();
        break;
    case 'add_course_with':
        add_course_with($input['idnumber'], $input['activities']);
        break;
    case 'require_courses':
        foreach ($DB->get_records_list('course', 'idnumber', $input['modules']) as $module) {
            $criterion = ['criteriatype' => COMPLETION_CRITERIA_TYPE_COURSE, 'courseinstance' => $module->id];
            $DB->insert_record('course_completion_criteria', ['course' => $course->id] + $criterion);
        }
        break;
    case 'retake_package':
        retake_package($user, get_activity($course, 'scorm'));
        break;
    case 'close_quiz':
        close_quiz(get_activity($course, 'quiz'), $input['how']);
        break;
    case 'train':
        train($user, $course, $input['name'], $input['passes']);
        break;
    case 'override_tick':
        tick($user, get_activity($course, 'tick'), true);
        break;
    case 'mark_again':
        comment_on_marks($user, $course);
        break;
    case 'confirm_renewal':
        confirmations::confirm($user->id, $course->id, 'cm' . get_activity($course, 'practical')->id, $input['time']);
        break;
    case 'decide_renewal':
        $work = local_esrbridge\training_page::load_ledgers($user->id)[$course->id]->get_uncounted();
        confirmations::decide($user->id, $course->id, clock::day($work->time), $input['training']);
        break;
    case 'start_renewal':
        echo json_encode(local_esrbridge\early_renewal::start($user->id, $course->id));
        break;
    case 'begin_work':
        begin_work($user, $course, $input['name']);
        break;
    case 'read_notice':
        echo read_notice($user, $course);
        break;
    case 'finish_work':
        echo finish_work($user, $course, $input['name']);
        break;
    case 'enable_recompletion':
        enable_recompletion($course);
        break;
    case 'enable_reset_message':
        set_config('local_esrbridge_reset_disable', 0, 'message');
        break;
    case 'open_certificate':
        echo json_encode(open_certificate($user, $course));
        break;
    case 'mark_register':
        mark_register($user, $course, $input['time'], $input['attended']);
        break;
    case 'do_upkeep':
        foreach ($input['steps'] as [$action, $userkey, $coursekey]) {
            $user = $DB->get_record('user', ['idnumber' => $userkey], '*', MUST_EXIST);
            do_upkeep($action, $user, $DB->get_record('course', ['idnumber' => $coursekey], '*', MUST_EXIST));
        }
        break;
    case 'unlock_activities':
        unlock_activities($course);
        break;
    case 'add_assessed_course':
        add_assessed_course($input['idnumber'], $input['quizzes']);
        break;
    case 'attempt':
        finish_attempt($user, $course, $input['name'], $input['time'], $input['passes']);
        break;
    case 'enter_mark':
        grade_item::fetch(['courseid' => $course->id, 'itemtype' => 'manual'])->update_final_grade($user->id, 7, 'gradebook');
        break;
    case 'add_question':
        $quiz = $DB->get_record('quiz', ['course' => $course->id, 'name' => 'quiz 1'], '*', MUST_EXIST);
        $quiz->cmid = get_coursemodule_from_instance('quiz', $quiz->id)->id;
        add_question($quiz);
        break;
    case 'list_work':
        echo json_encode(list_work());
        break;
    case 'list_archived_work':
        $tables = [];
        foreach ($DB->get_records(resets::TABLE) as $reset) {
            foreach (work::list_rows(resets::read_content($reset)) as $table => $rows) {
                $tables[] = [$table, array_values($rows)];
            }
        }
        echo json_encode($tables);
        break;
    case 'put_work_back':
        $id = $DB->get_field(resets::TABLE, 'MAX(id)', ['userid' => $user->id, 'courseid' => $course->id, 'state' => 'done']);
        writes::run_locked(fn() => resets::undo_by_hand($id)) || throw new coding_exception('the course is complete');
        break;
    case 'add_badge':
        add_badge($input['kind'], $input['idnumbers']);
        break;
    case 'award_badges':
        award_badges();
        break;
    case 'reset_by_hand':
        writes::run_locked(fn() => resets::perform_by_hand($user->id, $course->id));
        break;
    case 'reset_whole_course':
        reset_course_userdata((object) ['id' => $course->id, 'reset_completion' => 1]);
        break;
    case 'backups':
        echo json_encode((new backup_actions($course))->{$input['step']}(...$input['values']));
        break;
    case 'privacy':
        $result = do_privacy_step($input['step'], $course, $user ?? null, $input['values']);
        echo "\n", json_encode($result);
        break;
    case 'copy_course':
        require_once("$CFG->dirroot/course/externallib.php");
        $options = [['name' => 'users', 'value' => '0']];
        $copy = core_course_external::duplicate_course($course->id, $input['name'], $input['name'], 1, 1, $options);
        update_course((object) ['id' => $copy['id'], 'idnumber' => $input['idnumber']]);
        break;
    case 'edit_course':
        update_course((object) (['id' => $course->id] + $input['values']));
        break;
    case 'delete_course':
        delete_course($course, false);
        break;
    case 'break_site':
        match ($input['fault']) {
            'idnumber-missing' => $DB->set_field('course', 'idnumber', '', ['id' => $course->id]),
            'criteria-missing' => $DB->delete_records('course_completion_criteria', ['course' => $course->id]),
            'criteria-recur' =>
                $DB->set_field('course_completion_criteria', 'criteriatype', COMPLETION_CRITERIA_TYPE_DATE, ['course' => $course->id]),
            'period-missing' => local_esrbridge\courses::set_months($course->id, null),
            'enrolment-off' => enrol_get_plugin('manual')->update_status(get_manual_instance($course), ENROL_INSTANCE_DISABLED),
            'task-disabled' => $DB->set_field('task_scheduled', 'disabled', 1, ['component' => 'local_esrbridge']),
            'cron-stopped' => set_config('lastcronstart', time() - 2 * DAYSECS, 'tool_task'),
        };
        break;
    default:
        throw new coding_exception("unknown action $argv[2]");
}
