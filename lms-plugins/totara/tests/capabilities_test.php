<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

use core\webapi\execution_context;
use totara_webapi\graphql;
use totara_webapi\processor;
use totara_webapi\request;

require_once(__DIR__ . '/classes/testcase.php');

/**
 * Who may run each operation, through the external GraphQL API and through REST.
 *
 * @group local_esrbridge
 */
final class capabilities_test extends tests\testcase {
    /**
     * Returns each operation with its kind, and the least input that the schema accepts.
     */
    public static function operation_provider(): array {
        $queries = [
            'site' => '', 'certifications' => '', 'catalogue' => '', 'health' => '{}', 'accounts' => '{}',
            'deleted_accounts' => '{ids: []}', 'account_list' => '{}', 'site_accounts' => '{}', 'training_list' => '{}',
            'changes' => '{}', 'assignment_list' => '{}', 'requirement_list' => '{}',
            'job_list' => '{idnumbers: []}', 'preview_completions' => '{rows: []}',
        ];
        $mutations = array_fill_keys([
            'record_completions', 'withdraw_completions', 'remove_assignments', 'add_evidence', 'withdraw_evidence',
            'link_accounts', 'set_idnumbers', 'adopt_jobs', 'restore_jobs', 'send_login_messages',
        ], '{rows: []}');
        $mutations['unlink_accounts'] = '{rows: [], retract: false}';
        $mutations['set_mappings'] = '{prefix: "999-", content: "{\"mappings\": []}"}';
        $cases = [];
        foreach ($queries + $mutations as $name => $input) {
            $cases[$name] = [$name, isset($queries[$name]) ? 'query' : 'mutation', $input];
        }
        return $cases;
    }

    /**
     * @dataProvider operation_provider
     */
    public function test_a_graphql_operation_needs_exchange(string $name, string $kind, string $input): void {
        if (!defined(graphql::class . '::TYPE_EXTERNAL')) {
            self::markTestSkipped('Totara has an external GraphQL API from release 17.');
        }
        $document = "$kind { local_esrbridge_$name" . ($input ? "(input: $input)" : '') . ' { __typename } }';
        $refusal = function (?\stdClass $user) use ($document) {
            self::setUser($user);
            $context = execution_context::create(graphql::TYPE_EXTERNAL);
            $request = new request($context->get_endpoint_type(), ['query' => $document, 'operationName' => null]);
            $error = processor::instance($context)->process_request($request)->errors[0] ?? null;
            return $error ? get_class($error->getPrevious() ?? $error) : '';
        };

        self::assertSame('', $refusal($this->create_caller([self::EXCHANGE])));
        self::assertSame(\required_capability_exception::class, $refusal($this->create_site_manager()));
        self::assertSame(\require_login_exception::class, $refusal(null));
    }

    /**
     * @dataProvider operation_provider
     */
    public function test_a_rest_operation_needs_exchange(string $name): void {
        $input = json_encode(['rows' => [], 'ids' => [], 'prefix' => '999-', 'content' => '{"mappings": []}']);
        self::setUser($this->create_caller([self::EXCHANGE]));
        self::assertIsArray(json_decode(external::ask($name, $input), true));

        self::setUser($this->create_site_manager());
        $this->expectException(\required_capability_exception::class);
        external::ask($name, $input);
    }

    public function test_every_operation_has_a_case(): void {
        $tested = array_keys(self::operation_provider());
        $resolvers = array_map(function (string $path) {
            return basename($path, '.php');
        }, glob(__DIR__ . '/../classes/webapi/resolver/*/*.php'));

        self::assertEqualsCanonicalizing(array_keys(operations::ALL), $tested);
        self::assertEqualsCanonicalizing($resolvers, $tested);
    }

    public function test_deleting_evidence_also_needs_totaras_own_capability(): void {
        global $DB;
        $this->add_evidence($this->create_learner());
        self::assertSame([], $this->query('site')['lacks']);
        $this->serviceaccount = $this->create_caller([self::EXCHANGE]);
        self::assertSame(['evidence-refused'], $this->query('site')['lacks']);

        try {
            $this->mutate('withdraw_evidence', [['user' => 'RX1-1', 'reference' => 'A1']]);
            self::fail('The evidence was withdrawn.');
        } catch (\required_capability_exception $error) {
            self::assertSame(1, $DB->count_records('totara_evidence_item'));
        }
    }

    public function test_a_service_account_in_a_tenant_reaches_only_that_tenant(): void {
        $tenants = \totara_tenant\testing\generator::instance();
        $tenants->enable_tenants();
        $own = $tenants->create_tenant();
        $other = $tenants->create_tenant();
        $shared = $this->create_certification();
        $foreign = $this->create_certification('FOREIGN', ['category' => $other->categoryid]);
        $member = $this->create_learner('RX1-1', ['tenantid' => $own->id]);
        $outsider = $this->create_learner('RX1-2', ['tenantid' => $other->id]);
        $this->record($outsider, $shared, -30);

        $this->serviceaccount = $this->create_caller([self::EXCHANGE], $own->id);

        self::assertSame('certified', $this->record($member, $shared, -30));
        self::assertSame('certification-unknown', $this->record($member, $foreign, -30));
        self::assertSame('unknown-account', $this->withdraw($outsider, $shared, -30));
        self::assertSame([], $this->list_training($outsider));
        self::assertSame(['belongs-to-another'], $this->mutate('link_accounts', [['user' => 'RX1-2', 'id' => $member->id]]));
    }

    /**
     * Creates a user with Totara's most powerful role, which does not have the plugin's capability.
     */
    private function create_site_manager(): \stdClass {
        $user = self::getDataGenerator()->create_user();
        role_assign(current(get_archetype_roles('manager'))->id, $user->id, \context_system::instance());
        return $user;
    }
}
