<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge\tests;

defined('MOODLE_INTERNAL') || die();

use local_esrbridge\clock;
use totara_program\testing\generator as program_generator;
use totara_webapi\phpunit\webapi_phpunit_helper;

/**
 * A test on a site that has a service account for the bridge. Times are given in days from today.
 */
abstract class testcase extends \core_phpunit\testcase {
    use webapi_phpunit_helper;

    protected const EXCHANGE = 'local/esrbridge:exchange';
    protected const MANAGE_EVIDENCE = 'totara/evidence:manageanyevidenceonothers';

    /** @var \stdClass|null the account that calls the operations */
    protected $serviceaccount;

    protected function setUp(): void {
        global $CFG;
        parent::setUp();
        require_once($CFG->dirroot . '/totara/certification/lib.php');
        require_once($CFG->dirroot . '/totara/program/lib.php');
        require_once($CFG->libdir . '/completionlib.php');
        self::forget_time_zone();
        set_config('enablecompletion', 1);
        self::setAdminUser();
        $this->serviceaccount = $this->create_caller([self::EXCHANGE, self::MANAGE_EVIDENCE]);
    }

    protected function tearDown(): void {
        $this->serviceaccount = null;
        self::forget_time_zone();
        parent::tearDown();
    }

    /**
     * Creates a user who has only these capabilities, in the system or in their tenant.
     */
    protected function create_caller(array $capabilities, ?int $tenantid = null): \stdClass {
        $user = self::getDataGenerator()->create_user(['tenantid' => $tenantid]);
        $roleid = self::getDataGenerator()->create_role();
        foreach ($capabilities as $capability) {
            assign_capability($capability, CAP_ALLOW, $roleid, \context_system::instance());
        }
        role_assign($roleid, $user->id, $tenantid ? \context_tenant::instance($tenantid) : \context_system::instance());
        return $user;
    }

    /**
     * Resolves a GraphQL query, named without the plugin's name, as the service account.
     */
    protected function query(string $name, array $input = []): array {
        return $this->run_as($this->serviceaccount, function () use ($name, $input) {
            return $this->resolve_graphql_query("local_esrbridge_$name", ['input' => $input]);
        });
    }

    /**
     * Resolves a GraphQL mutation as the service account. Returns each row's outcome, or its code if it was refused.
     */
    protected function mutate(string $name, array $rows, array $options = []): array {
        $result = $this->run_as($this->serviceaccount, function () use ($name, $rows, $options) {
            return $this->resolve_graphql_mutation("local_esrbridge_$name", ['input' => ['rows' => $rows] + $options]);
        });
        return array_map(function (array $outcome) {
            return $outcome['outcome'] === 'refused' ? $outcome['code'] : $outcome['outcome'];
        }, $result['outcomes']);
    }

    protected function run_as(\stdClass $user, callable $function) {
        self::setUser($user);
        try {
            return $function();
        } finally {
            self::setAdminUser();
        }
    }

    /**
     * Creates an account whose ID number is its key.
     */
    protected function create_learner(string $key = 'RX1-1', array $values = []): \stdClass {
        return self::getDataGenerator()->create_user(['idnumber' => $key] + $values);
    }

    /**
     * Creates a certification that lasts 365 days from completion, with a window of 60 days.
     */
    protected function create_certification(string $idnumber = 'FIRE', array $values = []): \program {
        return program_generator::instance()->create_certification(['idnumber' => $idnumber] + $values + [
            'activeperiod' => '365 day', 'windowperiod' => '60 day', 'recertifydatetype' => CERTIFRECERT_COMPLETION,
        ]);
    }

    /**
     * Adds a course, by default a new one, that both paths of a certification need.
     */
    protected function add_course(\program $certification, ?\stdClass $course = null): \stdClass {
        $course = $course ?? self::getDataGenerator()->create_course(['enablecompletion' => 1]);
        foreach ([CERTIFPATH_CERT, CERTIFPATH_RECERT] as $path) {
            program_generator::instance()->legacy_add_courseset_program($certification->id, [$course->id], $path);
        }
        return $course;
    }

    /**
     * Assigns a user, as an administrator would.
     */
    protected function assign(\stdClass $user, \program $certification): void {
        program_generator::instance()->assign_to_program($certification->id, ASSIGNTYPE_INDIVIDUAL, $user->id, null, true);
    }

    /**
     * Has Totara complete a course for a user, and then any certification that this earns.
     */
    protected function complete_course(\stdClass $user, \stdClass $course, int $completed): void {
        self::getDataGenerator()->enrol_user($user->id, $course->id);
        $completion = new \completion_completion(['userid' => $user->id, 'course' => $course->id]);
        $completion->mark_complete(time() + $completed * DAYSECS);
    }

    /**
     * Has the bridge record a completion, and returns the outcome.
     */
    protected function record(\stdClass $user, \program $certification, int $completed, bool $assigns = true): string {
        $row = self::describe_completion($user, $certification, $completed);
        return $this->mutate('record_completions', [$row], ['assign' => $assigns])[0];
    }

    /**
     * Has the bridge withdraw a completion, and returns the outcome.
     */
    protected function withdraw(\stdClass $user, \program $certification, int $completed): string {
        return $this->mutate('withdraw_completions', [self::describe_completion($user, $certification, $completed)])[0];
    }

    /**
     * Has the bridge add evidence, and returns the outcome.
     */
    protected function add_evidence(\stdClass $user, string $reference = 'A1', int $completed = -10): string {
        $row = ['user' => $user->idnumber, 'reference' => $reference, 'name' => 'Sepsis', 'completed_on' => self::day($completed)];
        return $this->mutate('add_evidence', [$row])[0];
    }

    protected static function describe_completion(\stdClass $user, \program $certification, int $completed): array {
        return ['user' => $user->idnumber, 'certification' => $certification->idnumber, 'completed_on' => self::day($completed)];
    }

    /**
     * Returns a user's training as the bridge reads it, with a name for each value.
     */
    protected function list_training(\stdClass $user): array {
        $records = json_decode($this->query('training_list', ['idnumbers' => [$user->idnumber]])['records']);
        $names = ['user', 'kind', 'reference', 'completed', 'expires', 'origin', 'removed', 'replaces'];
        return array_map(function (array $record) use ($names) {
            return array_combine($names, array_slice($record, 0, count($names)));
        }, $records);
    }

    /**
     * Reads the feed from its start, and returns the statuses.
     */
    protected function poll(array $input = []): array {
        return array_column($this->query('changes', $input + ['prefix' => 'RX1-'])['items'], 'status');
    }

    /**
     * Sends the trust's list. Each mapping has a certification as "program", and whatever else is unusual about it.
     */
    protected function send_mappings(array $mappings, array $questions = []): void {
        $rows = array_map(function (array $mapping) {
            $program = $mapping['program'];
            $usual = ['id' => $program->id, 'key' => $program->idnumber, 'name' => $program->fullname];
            $usual += ['title' => 'Fire', 'subject' => 'fire', 'direction' => 'both'];
            return array_diff_key($mapping, ['program' => 0]) + $usual;
        }, $mappings);
        $content = json_encode(['console' => 'https://bridge.example/', 'mappings' => $rows, 'questions' => $questions]);
        $this->run_as($this->serviceaccount, function () use ($content) {
            \local_esrbridge\operations::run('set_mappings', ['prefix' => '901-', 'content' => $content]);
        });
    }

    /**
     * Returns what the daily list says of a user.
     */
    protected function describe_account(\stdClass $user): array {
        return array_column(json_decode($this->query('requirement_list')['records'], true), null, 'id')[$user->id];
    }

    /**
     * Asserts a user's current record, and that Totara's completion checker accepts it.
     */
    protected function assert_record(\stdClass $user, \program $certification, int $state, ?int $completed, ?int $due): void {
        [$current, $progress] = certif_load_completion($certification->id, $user->id);
        self::assertSame([], certif_get_completion_errors($current, $progress));
        self::assertEquals($state, certif_get_completion_state($current));
        self::assertSame($completed === null ? '' : self::day($completed), clock::day((int) $current->timecompleted));
        self::assertSame($due === null ? '' : self::day($due), clock::day((int) $progress->timedue));
    }

    /**
     * Returns the days of the completions in a user's history, oldest first.
     */
    protected function list_history(\stdClass $user): array {
        global $DB;
        $rows = $DB->get_records_select('certif_completion_history', 'userid = ? AND timecompleted > 0', [$user->id]);
        $days = array_map([clock::class, 'day'], array_column($rows, 'timecompleted'));
        sort($days);
        return $days;
    }

    /**
     * Returns the number of a user's rows in each of the plugin's tables, unless that is none.
     */
    protected function count_plugin_rows(\stdClass $user): array {
        global $DB;
        $counts = [];
        foreach (preg_grep('/^local_esrbridge_/', $DB->get_tables()) as $table) {
            if (isset($DB->get_columns($table)['userid'])) {
                $counts[substr($table, strlen('local_esrbridge_'))] = $DB->count_records($table, ['userid' => $user->id]);
            }
        }
        ksort($counts);
        return array_filter($counts);
    }

    /**
     * Lets days pass, by moving the stored times of training back.
     */
    protected function pass_days(int $days): void {
        global $DB;
        $names = '/^(local_esrbridge_|certif_completion|prog_completion|prog_user_assignment|course_completion)/';
        foreach (preg_grep($names, $DB->get_tables()) as $table) {
            foreach (preg_grep('/^(time|priortime|baselinetime|noticedms)/', array_keys($DB->get_columns($table))) as $column) {
                $amount = $days * DAYSECS * ($column === 'noticedms' ? 1000 : 1);
                $DB->execute("UPDATE {{$table}} SET $column = $column - ? WHERE $column > ?", [$amount, 10 * YEARSECS]);
            }
        }
        \cache_helper::purge_all();
    }

    /**
     * Runs Totara's task that opens windows and expires certifications.
     */
    protected function run_certification_task(): void {
        ob_start();
        try {
            (new \totara_certification\task\update_certification_task())->execute();
        } finally {
            ob_end_clean();
        }
    }

    /**
     * Returns a day as YYYY-MM-DD.
     */
    protected static function day(int $days): string {
        return date('Y-m-d', time() + $days * DAYSECS);
    }

    /**
     * The plugin keeps the site's zone for the length of a request, and other components' tests change it.
     */
    private static function forget_time_zone(): void {
        $zone = new \ReflectionProperty(clock::class, 'zone');
        $zone->setAccessible(true);
        $zone->setValue(null, null);
    }
}
