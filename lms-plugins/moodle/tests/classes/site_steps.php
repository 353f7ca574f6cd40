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

namespace local_esrbridge\tests;

use core_external\external_api;
use local_esrbridge\setup;
use local_esrbridge\task\expire_training;

/**
 * What the bridge, cron and the calendar do to a site. Times are given in days from today.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
trait site_steps {
    /** @var \stdClass The account that the set-up made for the bridge. */
    protected \stdClass $serviceaccount;

    /**
     * Runs the set-up, on a site that has had the plugin since before any test's training.
     */
    protected function setUp(): void {
        global $CFG, $DB;
        parent::setUp();
        require_once($CFG->libdir . '/completionlib.php');
        require_once($CFG->libdir . '/gradelib.php');
        $this->resetAfterTest();
        // Moodle holds back messages and some events until a transaction commits.
        $this->preventResetByRollback();
        $this->start_request();
        $this->setAdminUser();
        set_config('timeinstalled', time() - 10 * YEARSECS, 'local_esrbridge');
        setup::run(0, false);
        $this->serviceaccount = $DB->get_record('user', ['username' => 'local_esrbridge'], '*', MUST_EXIST);
    }

    /**
     * Keeps this test's courses from the tests of other components.
     */
    public function tearDown(): void {
        $this->start_request();
        parent::tearDown();
    }

    /**
     * Forgets what the plugin keeps for the length of a request.
     */
    protected function start_request(): void {
        foreach (preg_grep('/^local_esrbridge\\\\(?!tests\\\\|.*_test$)/', get_declared_classes()) as $class) {
            foreach ((new \ReflectionClass($class))->getProperties(\ReflectionProperty::IS_STATIC) as $property) {
                if ($property->class === $class && $property->hasDefaultValue()) {
                    $property->setValue(null, $property->getDefaultValue());
                }
            }
        }
    }

    /**
     * Runs a function in a request of a user's, and returns its result.
     *
     * @param \stdClass $user
     * @param callable $function
     * @return mixed
     */
    protected function run_as(\stdClass $user, callable $function): mixed {
        $this->start_request();
        $this->setUser($user);
        try {
            return $function();
        } finally {
            $this->setAdminUser();
        }
    }

    /**
     * Calls a web service function, with the checks of its parameters and result that Moodle's server makes.
     *
     * @param string $name without the plugin's name
     * @param array $arguments by name
     * @param \stdClass|null $caller by default, the service account
     * @return mixed
     */
    protected function call(string $name, array $arguments = [], ?\stdClass $caller = null): mixed {
        $function = external_api::external_function_info("local_esrbridge_$name");
        $values = array_values(external_api::validate_parameters($function->parameters_desc, $arguments));
        $method = [$function->classname, $function->methodname];
        $result = $this->run_as($caller ?? $this->serviceaccount, fn() => $method(...$values));
        return external_api::clean_returnvalue($function->returns_desc, $result);
    }

    /**
     * Creates an account whose ID number is its key.
     *
     * @param string $key
     * @param bool $ismanaged whether the bridge manages its training
     * @return \stdClass
     */
    protected function create_learner(string $key = 'RX1-1', bool $ismanaged = true): \stdClass {
        $user = $this->getDataGenerator()->create_user(['idnumber' => $key]);
        if ($ismanaged) {
            $this->call('set_managed', ['rows' => [['user' => $key]], 'managed' => true, 'planned' => false]);
        }
        return $user;
    }

    /**
     * Creates a user who has one of Moodle's roles in the whole site.
     *
     * @param string $role its short name
     * @return \stdClass
     */
    protected function create_staff(string $role): \stdClass {
        $user = $this->getDataGenerator()->create_user();
        $this->getDataGenerator()->role_assign($role, $user->id);
        return $user;
    }

    /**
     * Has the bridge record a completion from ESR.
     *
     * @param \stdClass $user
     * @param \stdClass $course
     * @param int $completed
     * @param int|null $expires
     * @return array the row's outcome
     */
    protected function record_from_esr(\stdClass $user, \stdClass $course, int $completed, ?int $expires = null): array {
        $row = $this->describe_completion($user, $course, $completed) + ['expires' => $expires === null ? '' : self::day($expires)];
        return $this->call('record_completions', ['rows' => [$row]])[0];
    }

    /**
     * Has the bridge withdraw a completion.
     *
     * @param \stdClass $user
     * @param \stdClass $course
     * @param int $completed
     * @return string the row's outcome
     */
    protected function withdraw(\stdClass $user, \stdClass $course, int $completed): string {
        $row = $this->describe_completion($user, $course, $completed);
        return $this->call('withdraw_completions', ['rows' => [$row]])[0]['outcome'];
    }

    /**
     * Returns a completion as the web service functions name it.
     *
     * @param \stdClass $user
     * @param \stdClass $course
     * @param int $completed
     * @return array
     */
    protected function describe_completion(\stdClass $user, \stdClass $course, int $completed): array {
        return ['user' => $user->idnumber, 'course' => $course->idnumber, 'completed' => self::day($completed)];
    }

    /**
     * Returns a user's training as the bridge reads it.
     *
     * @param \stdClass $user
     * @return array
     */
    protected function list_training(\stdClass $user): array {
        return $this->call('list_training', ['prefix' => '', 'cursor' => '', 'keys' => [$user->idnumber]])['items'];
    }

    /**
     * Returns the days on which the bridge reads that a user trained, oldest first.
     *
     * @param \stdClass $user
     * @return string[]
     */
    protected function list_trained_days(\stdClass $user): array {
        $days = array_column(array_filter($this->list_training($user), fn($item) => !$item['removed']), 'completed');
        sort($days);
        return $days;
    }

    /**
     * Runs the nightly task.
     */
    protected function run_night(): void {
        $this->start_request();
        (new expire_training())->execute();
    }

    /**
     * Lets days pass. Neither Moodle nor the plugin reads all times from one clock, so the stored ones move back instead.
     *
     * @param int $days
     */
    protected function pass_days(int $days): void {
        global $DB;
        $seconds = $days * DAYSECS;
        $names = '/^(local_esrbridge_|local_recompletion_cc|course_completion|course_modules_|grade_grades|event$|user_enrolments'
            . '|competency_evidence|quiz_(attempts|grades)|question_attempt|assign_(submission|grades)|customcert_issues'
            . '|scorm_scoes_value|lesson_(timer|grades|attempts)|h5pactivity_attempts|choice_answers|feedback_completed$)/';
        $times = '/^time|^(overridden|starttime|lessontime|completed|reaggregate|noticedms)$/';
        foreach (array_filter(preg_grep($names, $DB->get_tables()), fn($table) => $DB->record_exists($table, [])) as $table) {
            $columns = array_keys(array_filter($DB->get_columns($table), fn($column) => $column->max_length >= 10));
            foreach (preg_grep($times, $columns) as $column) {
                $amount = $column === 'noticedms' ? $seconds * 1000 : $seconds;
                $DB->execute("UPDATE {{$table}} SET $column = $column - ? WHERE $column > ?", [$amount, YEARSECS * 10]);
            }
        }
        $shift = fn($text) => preg_replace_callback('/(?<=^|:|:")\d{10}(?=$|[",}])/', fn($time) => $time[0] - $seconds, $text);
        foreach ($DB->get_records_menu('local_esrbridge_reset', null, '', 'id, content') as $id => $content) {
            $DB->set_field('local_esrbridge_reset', 'content', $shift($content), ['id' => $id]);
        }
        foreach (array_diff_key((array) get_config('local_esrbridge'), ['version' => 0]) as $name => $value) {
            set_config($name, $shift($value), 'local_esrbridge');
        }
        \cache::make('core', 'completion')->purge();
        \cache::make('core', 'coursecompletion')->purge();
    }

    /**
     * Returns a day as YYYY-MM-DD.
     *
     * @param int $days from today
     * @return string
     */
    protected static function day(int $days): string {
        return date('Y-m-d', time() + $days * DAYSECS);
    }

    /**
     * Returns all rows of tables, to compare before and after a step.
     *
     * @param string[] $tables
     * @param array $conditions
     * @return array by table and id
     */
    protected function read_tables(array $tables, array $conditions = []): array {
        global $DB;
        return array_combine($tables, array_map(fn($table) => $DB->get_records($table, $conditions, 'id'), $tables));
    }

    /**
     * Returns the number of rows in each of the plugin's tables that has a column, unless that is none.
     *
     * @param string $column
     * @param int $value
     * @return int[] by table, without the plugin's name
     */
    protected function count_plugin_rows(string $column, int $value): array {
        global $DB;
        $counts = [];
        foreach (preg_grep('/^local_esrbridge_/', $DB->get_tables()) as $table) {
            if (isset($DB->get_columns($table)[$column])) {
                $counts[substr($table, strlen('local_esrbridge_'))] = $DB->count_records($table, [$column => $value]);
            }
        }
        ksort($counts);
        return array_filter($counts);
    }

    /**
     * Returns the archives that hold a user's work, oldest first.
     *
     * @param \stdClass $user
     * @return \stdClass[]
     */
    protected function list_archives(\stdClass $user): array {
        global $DB;
        return array_values($DB->get_records('local_esrbridge_reset', ['userid' => $user->id, 'state' => 'done'], 'id'));
    }
}
