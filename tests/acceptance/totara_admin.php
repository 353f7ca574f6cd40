<?php
// Acts on a real Totara site as its administrator or a learner would, through Totara's own functions.
// Usage: php totara_admin.php SERVER_FOLDER ACTION, with the action's values as JSON on standard input.

define('CLI_SCRIPT', true);
require($argv[1] . '/config.php');
require_once($CFG->dirroot . '/totara/certification/lib.php');
require_once($CFG->dirroot . '/totara/program/lib.php');
require_once($CFG->dirroot . '/totara/cohort/lib.php');
require_once($CFG->dirroot . '/user/lib.php');
require_once(__DIR__ . '/totara_catalogue.php');
require_once(__DIR__ . '/totara_courses.php');

final class admin_actions {
    use catalogue_actions;

    private $input;
    private $user;
    private $program;
    private $terms;

    public function __construct(array $input) {
        global $DB;
        $this->input = $input;
        if (isset($input['user'])) {
            $column = is_int($input['user']) ? 'id' : 'idnumber';
            $this->user = $DB->get_record('user', [$column => $input['user'], 'deleted' => 0], '*', MUST_EXIST);
        }
        if (isset($input['certification'])) {
            $this->program = self::find_named('prog', $input['certification']);
            $this->terms = $DB->get_record('certif', ['id' => $this->program->certifid], '*', MUST_EXIST);
        }
    }

    public function table_prefix() {
        global $CFG;
        echo $CFG->prefix;
    }

    public function purge_caches() {
        cache_helper::purge_all();
    }

    public function purge_all_caches() {
        purge_all_caches();
    }

    public function add_certification() {
        $methods = ['completion' => CERTIFRECERT_COMPLETION, 'expiry' => CERTIFRECERT_EXPIRY, 'fixed' => CERTIFRECERT_FIXED];
        $terms = [
            'learningcomptype' => CERTIFTYPE_PROGRAM,
            'activeperiod' => "{$this->input['years']} year",
            'minimumactiveperiod' => '6 month',
            'windowperiod' => '1 month',
            'recertifydatetype' => $methods[$this->input['renewal']],
            'timemodified' => time(),
        ];
        self::create_certification($terms, $this->input['idnumber'], $this->input['name']);
    }

    public function define_field() {
        global $DB;
        $categoryid = $DB->get_field_sql('SELECT MIN(id) FROM {user_info_category}')
            ?: $DB->insert_record('user_info_category', ['name' => 'Staff', 'sortorder' => 1]);
        $DB->insert_record('user_info_field', ['shortname' => $this->input['name'], 'name' => $this->input['name'],
            'datatype' => $this->input['kind'], 'categoryid' => $categoryid, 'visible' => 2, 'defaultdata' => '',
            'description' => '', 'param1' => 30, 'param2' => 255]);
    }

    public function add_accounts() {
        global $CFG, $DB;
        $defaults = ['confirmed' => 1, 'mnethostid' => $CFG->mnet_localhost_id ?? 1];
        $fieldids = $DB->get_records_menu('user_info_field', null, '', 'shortname, id');
        $ids = [];
        foreach ($this->input['users'] as $user) {
            $ids[] = $id = (int) user_create_user((object) (array_diff_key($user, ['fields' => 0]) + $defaults), false);
            foreach ($user['fields'] as $name => $data) {
                $DB->insert_record('user_info_data', ['userid' => $id, 'fieldid' => $fieldids[$name], 'data' => $data]);
            }
        }
        echo json_encode($ids);
    }

    public function add_job() {
        $manager = $this->input['manager'] ? \totara_job\job_assignment::get_first($this->input['manager'])->id : null;
        \totara_job\job_assignment::create(['userid' => $this->user->id, 'managerjaid' => $manager] + $this->input['values']);
    }

    public function edit_job() {
        \totara_job\job_assignment::get_with_idnumber($this->user->id, $this->input['job'])->update($this->input['values']);
    }

    public function remove_job() {
        $job = \totara_job\job_assignment::get_with_idnumber($this->user->id, $this->input['job']);
        \totara_job\job_assignment::delete($job);
    }

    public function add_hierarchy_item() {
        global $CFG, $USER;
        require_once($CFG->dirroot . '/totara/hierarchy/lib.php');
        $values = ['fullname' => $this->input['idnumber'], 'idnumber' => $this->input['idnumber'], 'visible' => 1,
            'timecreated' => time(), 'timemodified' => time(), 'usermodified' => $USER->id];
        $frameworkid = self::find_framework(hierarchy::get_short_prefix($this->input['kind']));
        hierarchy::load_hierarchy($this->input['kind'])->add_hierarchy_item((object) $values, 0, $frameworkid);
    }

    /** Enables the columns that each file has, imports it, and prints the errors as the last line. */
    public function import_files() {
        global $CFG, $DB;
        require_once($CFG->dirroot . '/admin/tool/totara_sync/lib.php');
        $lastid = (int) $DB->get_field_sql('SELECT MAX(id) FROM {totara_sync_log}');
        set_config('csvdateformat', 'd/m/Y');
        set_config('fileaccess', FILE_ACCESS_DIRECTORY, 'totara_sync');
        set_config('filesdir', $this->input['folder'], 'totara_sync');
        self::find_framework('org');
        self::find_framework('pos');
        foreach (['org' => 0, 'pos' => 0, 'user' => 2, 'jobassignment' => 1] as $name => $deleteaction) { // Users are suspended.
            $path = "{$this->input['folder']}/csv/ready/$name.csv";
            if (!file_exists($path)) {
                continue;
            }
            $source = "totara_sync_source_{$name}_csv";
            set_config("element_{$name}_enabled", 1, 'totara_sync');
            set_config("source_$name", $source, 'totara_sync');
            $settings = ['allow_create' => 1, 'allow_update' => 1, 'allow_delete' => $deleteaction, 'updateidnumbers' => 0,
                'sourceallrecords' => (int) $this->input['all_records'], 'fileaccessusedefaults' => 1,
                'csvsaveemptyfields' => (int) $this->input['erases'], 'allowduplicatedemails' => 0];
            foreach ($settings as $setting => $value) {
                set_config($setting, $value, "totara_sync_element_$name");
            }
            unset_all_config_for_plugin($source);
            set_config('delimiter', ',', $source);
            set_config("csv{$name}encoding", 'UTF-8', $source);
            foreach (fgetcsv(fopen($path, 'r')) as $column) {
                set_config("import_$column", 1, $source);
            }
            totara_sync_get_element($name)->run_sync();
        }
        $errors = $DB->get_fieldset_select('totara_sync_log', 'info', "id > ? AND logtype = 'error'", [$lastid]);
        echo "\n" . json_encode($errors);
    }

    public function send_messages() {
        sleep(1); // The tasks leave out what happened in the current second.
        (new \totara_program\task\send_messages_task())->execute();
        (new \totara_notification\task\process_event_queue_task())->execute();
        (new \totara_notification\task\process_notification_queue_task())->execute();
    }

    public function book_seminar() {
        global $CFG, $DB;
        require_once($CFG->dirroot . '/course/lib.php');
        $name = $this->input['name'];
        if (!$DB->record_exists('facetoface', ['name' => $name])) {
            $course = create_course((object) ['fullname' => $name, 'shortname' => $name, 'category' => 1]);
            $seminar = (new \mod_facetoface\seminar())->set_course($course->id)->set_name($name);
            $seminar->save();
            $module = $DB->get_field('modules', 'id', ['name' => 'facetoface']);
            $cmid = add_course_module((object) ['course' => $course->id, 'module' => $module, 'instance' => $seminar->get_id()]);
            course_add_cm_to_section($course, $cmid, 0);
        }
        $seminar = $DB->get_record('facetoface', ['name' => $name]);
        $event = (new \mod_facetoface\seminar_event())->set_facetoface($seminar->id)->set_capacity(10);
        $event->save();
        $times = ['timestart' => $this->input['time'], 'timefinish' => $this->input['time'] + HOURSECS];
        $DB->insert_record('facetoface_sessions_dates', ['sessionid' => $event->get_id(), 'sessiontimezone' => '99'] + $times);
        enrol_try_internal_enrol($seminar->course, $this->user->id, $CFG->learnerroleid);
        $event = new \mod_facetoface\seminar_event($event->get_id());
        \mod_facetoface\signup_helper::signup(\mod_facetoface\signup::create($this->user->id, $event));
    }

    public function edit_account() {
        $values = array_map(function($value) {
            return is_bool($value) ? (int) $value : $value;
        }, $this->input['values']);
        user_update_user((object) (['id' => $this->user->id] + $values), false);
    }

    public function delete_account() {
        global $DB;
        delete_user($this->user);
        $DB->execute('UPDATE {user} SET timemodified = timemodified - ? WHERE id = ?', [$this->input['seconds'], $this->user->id]);
    }

    public function edit_evidence() {
        $values = (object) ['customfield_certificationshortname' => $this->input['shortname']];
        $item = \totara_evidence\models\evidence_item::load_by_id($this->input['id']);
        $values->typeid = $item->typeid;
        $item->update($values);
    }

    public function remove_evidence() {
        \totara_evidence\models\evidence_item::load_by_id($this->input['id'])->delete();
    }

    public function assign() {
        global $DB;
        if (!$DB->record_exists('prog_assignment', $this->assignment_key())) {
            \totara_program\assignment\base::create_from_instance_id($this->program->id, ASSIGNTYPE_INDIVIDUAL, $this->user->id)
                ->save();
            (new program($this->program->id))->update_learner_assignments(true);
        }
    }

    public function unassign() {
        global $DB;
        foreach ($DB->get_records('prog_assignment', $this->assignment_key()) as $assignment) {
            \totara_program\assignment\base::create_from_id($assignment->id)->remove();
        }
        (new program($this->program->id))->update_learner_assignments(true);
    }

    public function assign_group() {
        global $DB;
        ['kind' => $kind, 'name' => $name] = $this->input;
        if ($kind === 'staff') {
            $id = self::add_staff_audience($name);
        } else if ($kind === 'post-holders') {
            $id = self::add_position_audience(explode(',', $name));
        } else if ($kind === 'audience') {
            $id = self::find_audience($name);
        } else {
            $id = $DB->get_field(substr($kind, 0, 3), 'id', ['idnumber' => $name], MUST_EXIST);
        }
        $type = ['organisation' => ASSIGNTYPE_ORGANISATION, 'position' => ASSIGNTYPE_POSITION][$kind] ?? ASSIGNTYPE_COHORT;
        $DB->insert_record('prog_assignment', ['programid' => $this->program->id, 'assignmenttype' => $type,
            'assignmenttypeid' => $id, 'completiontime' => $this->input['due'] ?? COMPLETION_TIME_NOT_SET]);
    }

    public function set_audience() {
        global $DB;
        $id = self::find_audience($this->input['name']);
        $members = $DB->get_fieldset_select('cohort_members', 'userid', 'cohortid = ?', [$id]);
        foreach (array_diff($members, $this->input['members']) as $userid) {
            cohort_remove_member($id, $userid);
        }
        foreach ($this->input['members'] as $userid) {
            cohort_add_member($id, $userid);
        }
    }

    public function dismiss_exception() {
        global $DB;
        $row = $DB->get_record('prog_exception', ['programid' => $this->program->id, 'userid' => $this->user->id], '*', MUST_EXIST);
        $exception = new \totara_program\exception\duplicate_course($this->program->id, $row);
        self::check($exception->handle(\totara_program\exception\manager::SELECTIONACTION_DISMISS_EXCEPTION));
    }

    /** Builds a report with the column "Is certified", and counts its rows. */
    public function count_certified() {
        global $CFG, $DB;
        require_once($CFG->dirroot . '/totara/reportbuilder/lib.php');
        $id = $DB->insert_record('report_builder', ['fullname' => 'Compliance', 'shortname' => uniqid('report'),
            'source' => 'certification_completion', 'hidden' => 0, 'accessmode' => 0, 'contentmode' => 0, 'embedded' => 0]);
        $DB->insert_record('report_builder_columns',
            ['reportid' => $id, 'type' => 'certcompletion', 'value' => 'iscertified', 'heading' => 'Certified', 'sortorder' => 1]);
        [$sql, $params] = reportbuilder::create($id)->build_query(false, true);
        $rows = iterator_to_array($DB->get_recordset_sql($sql, $params), false);
        echo json_encode([array_sum(array_column($rows, 'certcompletion_iscertified')), count($rows)]);
    }

    public function set_due_date() {
        global $DB;
        $id = $DB->get_field('prog_assignment', 'id', $this->assignment_key(), MUST_EXIST);
        \totara_program\assignment\base::create_from_id($id)->set_duedate($this->input['time']);
    }

    public function import_as_plugin_2() {
        global $CFG, $DB, $USER;
        require_once($CFG->dirroot . '/totara/completionimport/lib.php');
        \core\session\manager::set_user(core_user::get_user($DB->get_field('totara_api_client', 'user_id', [])));
        $settings = ['csvdateformat' => 'Y-m-d', 'importactioncertification' => '1'];
        $CFG->forced_plugin_settings['totara_completionimport_certification'] = $settings;
        $second = time();
        $DB->insert_record('totara_compl_import_cert', ['username' => $this->user->username, 'certificationshortname' => '',
            'certificationidnumber' => $this->program->idnumber, 'completiondate' => $this->input['day'], 'duedate' => '',
            'completiondateparsed' => strtotime($this->input['day']), 'importerror' => 0, 'importerrormsg' => '',
            'importuserid' => $USER->id, 'rownumber' => 2, 'timecreated' => $second, 'timeupdated' => 0]);
        import_data_checks('certification', $second);
        import_data_adjustments('certification', $second);
        import_certification('certification', $second);
    }

    public function start_course() {
        global $DB;
        $courseid = $DB->get_field_sql('SELECT MIN(courseid) FROM {prog_courseset_course} c
            JOIN {prog_courseset} s ON s.id = c.coursesetid WHERE s.programid = ?', [$this->program->id]);
        self::check(prog_can_enter_course($this->user, get_course($courseid))->enroled);
        self::check(inprogress_certification_stage($courseid, $this->user->id));
    }

    public function share_course() {
        global $CFG, $DB;
        require_once($CFG->dirroot . '/course/lib.php');
        $programs = $DB->get_records_list('prog', 'idnumber', $this->input['certifications']);
        $course = create_course((object) ['fullname' => 'Shared', 'shortname' => uniqid(), 'enablecompletion' => 1,
            'category' => current($programs)->category]);
        foreach ($programs as $program) {
            foreach ([CERTIFPATH_CERT, CERTIFPATH_RECERT] as $path) {
                $setid = $DB->insert_record('prog_courseset', ['programid' => $program->id, 'label' => 'Shared', 'sortorder' => 1,
                    'certifpath' => $path, 'contenttype' => CONTENTTYPE_MULTICOURSE, 'completiontype' => COMPLETIONTYPE_ALL]);
                $DB->insert_record('prog_courseset_course', ['coursesetid' => $setid, 'courseid' => $course->id]);
            }
        }
    }

    public function purge() {
        global $DB, $USER;
        $times = ['timecreated' => time(), 'timechanged' => time()];
        $typeid = $DB->insert_record('totara_userdata_purge_type', $times + ['fullname' => 'Training', 'idnumber' => uniqid(),
            'userstatus' => (new \totara_userdata\userdata\target_user($this->user))->status, 'usercreated' => $USER->id,
            'description' => '', 'allowmanual' => 1, 'allowdeleted' => 0, 'allowsuspended' => 0]);
        $DB->insert_record('totara_userdata_purge_type_item', $times + ['purgetypeid' => $typeid, 'purgedata' => 1,
            'component' => 'totara_certification', 'name' => 'assignment_completion']);
        $context = $this->program ? context_program::instance($this->program->id) : context_system::instance();
        $purgeid = \totara_userdata\userdata\manager::create_purge($this->user->id, $context->id, $typeid, 'manual');
        $result = \totara_userdata\userdata\manager::execute_purge($purgeid);
        self::check($result == \totara_userdata\userdata\item::RESULT_STATUS_SUCCESS);
        sleep(1); // Totara stores whole seconds, so what a story does next would seem to precede the purge.
    }

    /** Makes the change that prog_process_extensions() makes when a manager grants a request. */
    public function extend() {
        [$current, $progress] = certif_load_completion($this->program->id, $this->user->id);
        $current->timeexpires = $progress->timedue = $this->input['time'];
        self::check(certif_write_completion($current, $progress, 'Due date extension granted'));
    }

    public function grant() {
        global $DB;
        $context = context_system::instance();
        $userid = $DB->get_field('totara_api_client', 'user_id', [], MUST_EXIST);
        role_unassign_all(['userid' => $userid]);
        $roleid = create_role('Granted', uniqid('granted'), '');
        foreach ($this->input['capabilities'] as $capability) {
            self::check((bool) get_capability_info($capability));
            assign_capability($capability, CAP_ALLOW, $roleid, $context->id);
        }
        role_assign($roleid, $userid, $context->id);
    }

    public function filter_passwords() {
        $works = fn($password) => validate_internal_user_password($this->user, $password);
        echo json_encode(array_values(array_filter($this->input['passwords'], $works)));
    }

    public function allow_lasting_logins() {
        set_config('persistentloginenable', 1);
    }

    // A remembered login outlives its session.
    public function time_out_last_session() {
        global $DB;
        $id = $DB->get_field('sessions', 'MAX(id)', ['userid' => $this->user->id]);
        $DB->set_field('sessions', 'timemodified', time() - WEEKSECS, ['id' => $id]);
        \core\session\manager::gc();
    }

    public function sign_in_to_app() {
        \core\session\manager::set_user($this->user);
        echo \totara_mobile\local\device::register(\totara_mobile\local\device::request());
    }

    public function accepts_app_key() {
        echo \totara_mobile\local\device::find($this->input['key']) ? 'yes' : '';
    }

    public function forget_origins() {
        global $DB;
        $DB->delete_records(\local_esrbridge\days::TABLE);
        \local_esrbridge\days::record_existing();
    }

    public function set_last_cron() {
        global $DB;
        $DB->set_field('task_scheduled', 'lastruntime', time() - $this->input['days_ago'] * DAYSECS);
    }

    public function disable_task() {
        $task = \core\task\manager::get_scheduled_task($this->input['name']);
        $task->set_disabled(true);
        \core\task\manager::configure_scheduled_task($task);
    }

    public function set_window() {
        global $DB;
        $DB->set_field('certif', 'windowperiod', $this->input['period'], ['id' => $this->terms->id]);
    }

    public function run_cron() {
        totara_cohort_check_and_update_dynamic_cohort_members(null, new null_progress_trace());
        (new \totara_program\task\user_assignments_task())->execute();
        (new \totara_program\task\completions_task())->execute();
        foreach (\core\task\manager::load_scheduled_tasks_for_component('local_esrbridge') as $task) {
            $task->execute();
        }
        (new \totara_certification\task\update_certification_task())->execute();
    }

    /** Runs every enabled task, whatever its schedule. HR Import is left to import_files(), which has the files. */
    public function run_whole_cron() {
        global $CFG, $DB;
        require_once($CFG->libdir . '/cronlib.php');
        $DB->set_field_select('task_scheduled', 'lastruntime', time() - 1, 'lastruntime >= ?', [time()]);
        $DB->set_field('task_scheduled', 'nextruntime', time() - MINSECS);
        $DB->set_field_select('task_scheduled', 'nextruntime', time() + DAYSECS, "classname LIKE '%totara_sync%'");
        unset_config('scheduledtaskreset'); // Cron stops if the caches were purged after its clock's time.
        $this->run_cron(); // A live site runs these many times a day, so one pass's order must not delay them.
        cron_run();
    }

    public function check_completions() {
        [$records] = certif_get_all_completions_with_errors();
        echo json_encode(array_column($records, 'problem'));
    }

    public function complete() {
        global $DB;
        if (!$DB->record_exists('prog_user_assignment', ['programid' => $this->program->id, 'userid' => $this->user->id])) {
            $this->assign();
        }
        $time = $this->input['time'];
        $day = self::to_day($time);
        [$current] = certif_load_completion($this->program->id, $this->user->id);
        if (self::to_day($current->timecompleted) >= $day) {
            if (self::to_day($current->timecompleted) !== $day && !$this->find_history($day)) {
                $row = (object) ['certifid' => $this->terms->id, 'userid' => $this->user->id, 'unassigned' => 0,
                    'status' => CERTIFSTATUS_COMPLETED, 'renewalstatus' => CERTIFRENEWALSTATUS_NOTDUE,
                    'certifpath' => CERTIFPATH_RECERT];
                self::check(certif_write_completion_history($this->set_dates($row, $time), 'Completion history manually created'));
            }
            return;
        }
        if (certif_get_completion_state($current) == CERTIFCOMPLETIONSTATE_CERTIFIED) {
            self::check(certif_set_state_windowopen($this->program->id, $this->user->id));
        }
        // Totara takes the time of completion from the course sets, so give the certification one for a moment.
        $setid = $DB->insert_record('prog_courseset', (object) ['programid' => $this->program->id, 'label' => 'Test',
            'certifpath' => $current->certifpath, 'contenttype' => CONTENTTYPE_MULTICOURSE]);
        $DB->insert_record('prog_completion', (object) ['programid' => $this->program->id, 'userid' => $this->user->id,
            'coursesetid' => $setid, 'status' => STATUS_COURSESET_COMPLETE, 'timecompleted' => $time]);
        self::check(certif_set_state_certified($this->program->id, $this->user->id));
        $DB->delete_records('prog_completion', ['coursesetid' => $setid]);
        $DB->delete_records('prog_courseset', ['id' => $setid]);
    }

    public function complete_course() {
        $this->assign();
        $this->study();
    }

    public function study() {
        $hasseminar = isset(test_course::REGISTER[$this->input['route']]) || $this->input['route'] === 'scorm';
        $course = new test_course($this->name_course(), $hasseminar ? 0 : 2, $this->program->fullname);
        $course->add_to($this->program->id);
        $course->complete($this->user, $this->input['time'], $this->input['route']);
    }

    public function edit_course() {
        (new test_course($this->name_course()))->edit($this->user, $this->input['is_rpl']);
    }

    public function redate() {
        foreach ($this->select_history() as $row) {
            $row = $this->set_dates($row, $this->input['time']);
            foreach ($this->find_history(self::to_day($row->timecompleted)) as $other) {
                // The editor rejects a second history row with the same dates.
                if ($other->id != $row->id && $other->timecompleted == $row->timecompleted
                        && $other->timeexpires == $row->timeexpires) {
                    certif_delete_completion_history($other->id, 'Completion history manually deleted');
                }
            }
            self::check(certif_write_completion_history($row, 'Completion history manually edited'));
        }
        if ([$current, $progress] = $this->select_current()) {
            $this->save_current($this->set_dates($current, $this->input['time']), $progress);
        }
    }

    public function edit_expiry() {
        [$current, $progress] = certif_load_completion($this->program->id, $this->user->id);
        $current->timeexpires = $current->baselinetimeexpires = $this->input['time'];
        $current->timewindowopens = get_timewindowopens($current->timeexpires, $this->terms->windowperiod);
        $this->save_current($current, $progress);
    }

    public function remove() {
        global $DB;
        foreach ($this->select_history() as $row) {
            certif_delete_completion_history($row->id, 'Completion history manually deleted');
        }
        if (!([$current, $progress] = $this->select_current())) {
            return;
        }
        $valid = $DB->get_records_select('certif_completion_history', 'certifid = ? AND userid = ? AND timeexpires > ?',
            [$this->terms->id, $this->user->id, time()], 'timecompleted DESC');
        $previous = current(array_diff_key($valid, $this->find_history($this->input['day'])));
        foreach (['timecompleted', 'timewindowopens', 'timeexpires', 'baselinetimeexpires'] as $name) {
            $current->$name = $previous ? $previous->$name : 0;
        }
        $current->status = $previous ? CERTIFSTATUS_COMPLETED : CERTIFSTATUS_ASSIGNED;
        $current->certifpath = $previous ? CERTIFPATH_RECERT : CERTIFPATH_CERT;
        $current->renewalstatus = CERTIFRENEWALSTATUS_NOTDUE;
        $this->save_current($current, $progress);
        if ($previous) {
            certif_delete_completion_history($previous->id, 'Completion history manually deleted');
        }
    }

    /** Saves the current record with the call and the message of the completion editor. */
    private function save_current(stdClass $current, stdClass $progress) {
        $iscertified = certif_get_completion_state($current) == CERTIFCOMPLETIONSTATE_CERTIFIED;
        $progress->status = $iscertified ? STATUS_PROGRAM_COMPLETE : STATUS_PROGRAM_INCOMPLETE;
        $progress->timecompleted = $iscertified ? $current->timecompleted : 0;
        $progress->timedue = $current->timeexpires ?: COMPLETION_TIME_NOT_SET;
        self::check(certif_write_completion($current, $progress, 'Completion manually edited'));
    }

    private function set_dates(stdClass $row, int $time): stdClass {
        $row->timecompleted = $time;
        $row->timeexpires = $row->baselinetimeexpires = get_timeexpires($time, $this->terms->activeperiod);
        $row->timewindowopens = get_timewindowopens($row->timeexpires, $this->terms->windowperiod);
        $row->timemodified = time();
        return $row;
    }

    private function select_current(): ?array {
        $records = certif_load_completion($this->program->id, $this->user->id, false);
        $matches = $records[0] && self::to_day($records[0]->timecompleted) === $this->input['day'];
        return $matches && $this->input['rows'] !== 'history' ? $records : null;
    }

    private function select_history(): array {
        return $this->input['rows'] === 'current' ? [] : $this->find_history($this->input['day']);
    }

    private function find_history(string $day): array {
        global $DB;
        $rows = $DB->get_records('certif_completion_history', ['certifid' => $this->terms->id, 'userid' => $this->user->id]);
        return array_filter($rows, function($row) use ($day) {
            return self::to_day($row->timecompleted) === $day;
        });
    }

    private static function find_framework(string $prefix): int {
        global $DB, $USER;
        $key = ['idnumber' => ['org' => 'ORGS', 'pos' => 'POSTS'][$prefix]];
        $values = ['fullname' => $key['idnumber'], 'visible' => 1, 'sortorder' => 1, 'hidecustomfields' => 0,
            'timecreated' => time(), 'timemodified' => time(), 'usermodified' => $USER->id];
        return $DB->get_field("{$prefix}_framework", 'id', $key) ?: $DB->insert_record("{$prefix}_framework", $key + $values);
    }

    /** Adds a dynamic audience of those with a job in any of these positions. */
    private static function add_position_audience(array $idnumbers): int {
        global $DB;
        $audience = $DB->get_record('cohort', ['id' => self::find_audience(uniqid('Posts'), cohort::TYPE_DYNAMIC)]);
        $setid = cohort_rule_create_ruleset($audience->draftcollectionid);
        $operator = ['equal' => COHORT_RULES_OP_IN_ISEQUALTO];
        $generator = \totara_cohort\testing\generator::instance();
        $generator->create_cohort_rule_params($setid, 'alljobassign', 'posidnumbers', $operator, $idnumbers);
        cohort_rules_approve_changes($audience);
        return $audience->id;
    }

    private static function find_audience(string $name, int $type = cohort::TYPE_STATIC): int {
        global $DB;
        $values = ['name' => $name, 'idnumber' => $name, 'cohorttype' => $type, 'contextid' => SYSCONTEXTID];
        return $DB->get_field('cohort', 'id', ['idnumber' => $name]) ?: cohort_add_cohort((object) $values);
    }

    /** Adds a dynamic audience of the open accounts, except the site's own and those in the audience of exempt people. */
    private static function add_staff_audience(string $exempt): int {
        global $DB, $USER;
        $ownid = self::find_audience('Site accounts');
        cohort_add_member($ownid, $USER->id);
        cohort_add_member($ownid, $DB->get_field('totara_api_client', 'user_id', []));
        $audience = $DB->get_record('cohort', ['id' => self::find_audience(uniqid('Staff'), cohort::TYPE_DYNAMIC)]);
        $setid = cohort_rule_create_ruleset($audience->draftcollectionid);
        $generator = \totara_cohort\testing\generator::instance();
        $generator->create_cohort_rule_params($setid, 'user', 'suspendedusers', ['equal' => 1], [0]);
        $excluded = $exempt === '' ? [$ownid] : [$ownid, self::find_audience($exempt)];
        $generator->create_cohort_rule_params($setid, 'cohort', 'cohortmember', ['incohort' => 0], $excluded, 'cohortids');
        cohort_rules_approve_changes($audience);
        return $audience->id;
    }

    /** A certification's course keeps its name when the certification's ID number changes. */
    private function name_course(): string {
        return "Part of certification {$this->program->id}";
    }

    private function assignment_key(): array {
        return ['programid' => $this->program->id, 'assignmenttype' => ASSIGNTYPE_INDIVIDUAL, 'assignmenttypeid' => $this->user->id];
    }

    private static function to_day($time): string {
        return $time > 0 ? date('Y-m-d', $time) : '';
    }

    private static function check(bool $succeeded) {
        if (!$succeeded) {
            cli_error('Totara rejected the change. See the completion log.');
        }
    }
}

require_once($CFG->libdir . '/clilib.php');
\core\session\manager::set_user(get_admin());
(new admin_actions(json_decode(stream_get_contents(STDIN), true)))->{$argv[2]}();
