<?php
// Real courses for totara_admin.php, completed with the calls that Totara's own pages make.

foreach (['course/lib', 'course/modlib', 'lib/completionlib', 'lib/csvlib.class', 'totara/completionimport/lib'] as $library) {
    require_once("$CFG->dirroot/$library.php");
}

// phpcs:ignore PSR1.Classes.ClassDeclaration.MissingNamespace
final class test_course {
    public const REGISTER = ['class' => 100, 'no-show' => 80];

    private const RPL_TEXT = 'Exempt on medical grounds';

    public $course;

    /** Finds a course, or creates it with activities that must all be completed. With none, it has a seminar. */
    public function __construct(string $name, int $activities = 2, string $title = '') {
        global $DB;
        if ($this->course = $DB->get_record('course', ['idnumber' => $name])) {
            return;
        }
        $this->course = create_course((object) ['fullname' => $title ?: $name, 'shortname' => $name, 'idnumber' => $name,
            'enablecompletion' => 1, 'category' => $DB->get_field('course_categories', 'MIN(id)', ['issystem' => 0])]);
        if (!$activities) {
            $settings = ['completionstatusrequired' => '{"100":1}', 'multiplesessions' => 1, 'approvaltype' => 0];
            $this->add_activity('facetoface', $settings);
        }
        for ($number = 0; $number < $activities; $number++) {
            $this->add_activity('label', ['completion' => COMPLETION_TRACKING_MANUAL]);
        }
    }

    /** Adds an activity that the course's completion requires. */
    private function add_activity(string $name, array $settings) {
        global $DB;
        $module = add_moduleinfo((object) ($settings + ['modulename' => $name, 'name' => $name,
            'module' => $DB->get_field('modules', 'id', ['name' => $name]),
            'section' => 0, 'visible' => 1, 'intro' => 'Part', 'introformat' => FORMAT_HTML, 'cmidnumber' => '',
            'completion' => COMPLETION_TRACKING_AUTOMATIC, 'completionview' => 0, 'completionexpected' => 0]), $this->course);
        $DB->insert_record('course_completion_criteria', ['course' => $this->course->id, 'module' => $name,
            'criteriatype' => COMPLETION_CRITERIA_TYPE_ACTIVITY, 'moduleinstance' => $module->coursemodule]);
    }

    /** Makes it the content of each path of a program that has none. */
    public function add_to(int $programid, array $paths = [CERTIFPATH_CERT, CERTIFPATH_RECERT]) {
        global $DB;
        foreach ($paths as $path) {
            $key = ['programid' => $programid, 'certifpath' => $path];
            if (!$DB->record_exists('prog_courseset', $key)) {
                $setid = $DB->insert_record('prog_courseset', $key + ['label' => 'Course', 'sortorder' => $path,
                    'contenttype' => CONTENTTYPE_MULTICOURSE, 'completiontype' => COMPLETIONTYPE_ALL]);
                $DB->insert_record(
                    'prog_courseset_course',
                    ['coursesetid' => $setid, 'courseid' => $this->course->id, 'sortorder' => 1]
                );
            }
        }
    }

    public function complete(stdClass $user, int $time, string $route) {
        global $DB;
        enrol_try_internal_enrol($this->course->id, $user->id, $DB->get_field('role', 'id', ['shortname' => 'student']));
        $key = ['userid' => $user->id, 'course' => $this->course->id];
        if ($route === 'upload') {
            $this->upload($user, $time);
        } else if (isset(self::REGISTER[$route])) {
            $this->mark_register($user, $time, self::REGISTER[$route]);
        } else if ($route === 'scorm') {
            $this->pass_scorm($user, $time);
        } else if ($route === 'rpl' || $route === 'manager') {
            $completion = new completion_completion($key);
            $completion->rpl = $route === 'rpl' ? self::RPL_TEXT : '';
            $completion->mark_complete($time);
        } else {
            $criteria = $DB->get_records('course_completion_criteria', ['course' => $this->course->id], 'id');
            foreach (array_keys($criteria) as $index => $id) {
                if ($route === ($index ? 'first-half' : 'second-half')) {
                    continue;
                }
                $criterion = new completion_criteria_completion($key + ['criteriaid' => $id]);
                $criterion->rpl = $route === 'activity-rpl' && $index === 0 ? self::RPL_TEXT : null;
                $criterion->mark_complete($time);
            }
        }
    }

    /** Saves the completion with the call and the message of the course completion editor. */
    public function edit(stdClass $user, bool $isrpl) {
        $completion = \core_completion\helper::load_course_completion($this->course->id, $user->id);
        $completion->status = $isrpl ? COMPLETION_STATUS_COMPLETEVIARPL : COMPLETION_STATUS_COMPLETE;
        $completion->rpl = $isrpl ? self::RPL_TEXT : null;
        if (!\core_completion\helper::write_course_completion($completion, 'Completion manually edited')) {
            cli_error('Totara rejected the change. See the course completion log.');
        }
    }

    /** Books the user on the class that ends at this time, and takes its attendance. */
    private function mark_register(stdClass $user, int $time, int $status) {
        global $DB;
        $seminarid = $DB->get_field('facetoface', 'id', ['course' => $this->course->id]);
        $sql = 'SELECT e.id FROM {facetoface_sessions} e JOIN {facetoface_sessions_dates} d ON d.sessionid = e.id
                 WHERE e.facetoface = ? AND d.timefinish = ?';
        if (!$eventid = $DB->get_field_sql($sql, [$seminarid, $time])) {
            $values = ['facetoface' => $seminarid, 'capacity' => 999, 'usermodified' => 0];
            $eventid = $DB->insert_record('facetoface_sessions', $values);
            $dates = ['timestart' => $time - HOURSECS, 'timefinish' => $time, 'sessiontimezone' => '99'];
            $DB->insert_record('facetoface_sessions_dates', ['sessionid' => $eventid] + $dates);
        }
        $event = new \mod_facetoface\seminar_event($eventid);
        $signup = \mod_facetoface\signup::create($user->id, $event);
        if (!$signup->exists()) {
            $signup->save();
            \mod_facetoface\signup_status::create($signup, new \mod_facetoface\signup\state\booked($signup))->save();
        }
        if (!\mod_facetoface\signup_helper::process_attendance($event, [$signup->get_id() => $status])) {
            cli_error('Totara rejected the attendance.');
        }
    }

    /** Reports a pass as a package does. From its first use, the course requires the package as well as its seminar. */
    private function pass_scorm(stdClass $user, int $time) {
        global $CFG, $DB;
        require_once("$CFG->dirroot/mod/scorm/locallib.php");
        $key = ['course' => $this->course->id];
        if (!$DB->record_exists('scorm', $key)) {
            $this->add_activity('scorm', ['scormtype' => SCORM_TYPE_LOCAL, 'completionstatusrequired' => 2, 'popup' => 0,
                'width' => 100, 'height' => 500, 'grademethod' => GRADEHIGHEST, 'maxgrade' => 100]);
        }
        $scorm = $DB->get_record('scorm', $key);
        $scoid = $DB->insert_record('scorm_scoes', ['scorm' => $scorm->id, 'launch' => 'index.html', 'scormtype' => 'sco']);
        scorm_insert_track($user->id, $scorm->id, $scoid, 1, 'cmi.core.lesson_status', 'passed');
        $criterionid = $DB->get_field('course_completion_criteria', 'id', $key + ['module' => 'scorm']);
        $met = 'userid = ? AND criteriaid = ? AND timecompleted > ?'; // Totara has dated it now.
        $DB->set_field_select('course_completion_crit_compl', 'timecompleted', $time, $met, [$user->id, $criterionid, $time]);
    }

    private function upload(stdClass $user, int $time) {
        set_config('csvdateformat', 'Y-m-d', 'totara_completionimport_course');
        set_config('overrideactivecourse', COMPLETION_IMPORT_OVERRIDE_IF_NEWER, 'totara_completionimport_course');
        $row = [$user->username, $this->course->shortname, $this->course->idnumber, date('Y-m-d', $time), 87];
        $now = time();
        $header = "username,courseshortname,courseidnumber,completiondate,grade\n";
        \totara_completionimport\csv_import::basic_import($header . implode(',', $row), 'course', $now);
        $task = new \totara_completionimport\task\import_course_completions_task();
        $task->set_custom_data(['importtime' => $now]);
        $task->execute();
        (new \totara_program\task\completions_task())->execute();
    }
}
