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

namespace local_esrbridge;

use mod_customcert\certificate;
use mod_customcert\service\certificate_issue_service;

/**
 * Gives a renewed learner's Custom certificates the renewal's date and a new code, and archives the old issues.
 *
 * An issue is never just taken away: Custom certificate would give a new one to anyone who opens it, dated that day.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class certificates {
    /** @var string Custom certificate's table. */
    private const ISSUES = 'customcert_issues';

    /**
     * Brings a user's certificates in line with their ledger. Callers hold the lock, in a transaction.
     *
     * @param ledger $ledger
     */
    public static function update(ledger $ledger): void {
        if (count($ledger->records) < 2 || !self::is_supported()) {
            return;
        }
        if (count($ledger->get_present()) < count($ledger->records)) {
            self::undo_removed($ledger);
        }
        $record = $ledger->get_current();
        if ($record && self::is_renewal($ledger, $record) && site_options::is_on(site_options::RESETS)) {
            foreach (get_fast_modinfo($ledger->course->id, -1)->get_instances_of('customcert') as $activity) {
                self::reissue($ledger, $record, $activity);
            }
        }
    }

    /**
     * Returns whether the site has a release of Custom certificate whose issues can be replaced.
     *
     * @return bool
     */
    private static function is_supported(): bool {
        $hascodes = class_exists(certificate_issue_service::class) || class_exists(certificate::class);
        return $hascodes && !known_columns::load()->find_in_tables([self::ISSUES]);
    }

    /**
     * Returns an unused code. Custom certificate 5.2 moved this to a service, and 5.3 has only that.
     *
     * @return string
     */
    private static function generate_code(): string {
        if (class_exists(certificate_issue_service::class)) {
            return certificate_issue_service::create()->generate_code();
        }
        return certificate::generate_code();
    }

    /**
     * Returns whether a record is a certain renewal on this site. Installing reissues nothing for past ones.
     *
     * @param ledger $ledger
     * @param \stdClass $record
     * @return bool
     */
    private static function is_renewal(ledger $ledger, \stdClass $record): bool {
        return $record->origin !== 'bridge'
            && $record->basis !== basis::UNKNOWN
            && $record->timecompleted > min(array_column($ledger->get_present(), 'timecompleted'))
            && !$record->keepscertificate
            && !$ledger->get_rules()->is_before_installation($record->timecompleted);
    }

    /**
     * Replaces a managed account's issue from before a renewal, once the certificate's own restrictions are met.
     *
     * @param ledger $ledger
     * @param \stdClass $record
     * @param \cm_info $activity
     */
    private static function reissue(ledger $ledger, \stdClass $record, \cm_info $activity): void {
        global $DB;
        $params = [$ledger->userid, $activity->instance, clock::add($record->timecompleted, '0 day')];
        $issues = $DB->get_records_select(self::ISSUES, 'userid = ? AND customcertid = ? AND timecreated < ?', $params);
        if (!$issues || !links::list_managed([$ledger->userid])) {
            return;
        }
        if (!\core_availability\info_module::is_user_visible($activity->id, $ledger->userid, false)) {
            return;
        }
        resets::add($ledger, $record->timecompleted, resets::REISSUED, ["cm$activity->id" => [self::ISSUES => $issues]]);
        foreach (array_keys($issues) as $id) {
            $code = self::generate_code();
            $issue = ['id' => $id, 'code' => $code, 'timecreated' => $record->timecompleted, 'emailed' => 0];
            $DB->update_record(self::ISSUES, $issue);
        }
    }

    /**
     * Puts back the issues that were replaced for a renewal that has since been removed or moved.
     *
     * @param ledger $ledger
     */
    private static function undo_removed(ledger $ledger): void {
        global $DB;
        $key = ['userid' => $ledger->userid, 'courseid' => $ledger->course->id, 'state' => resets::REISSUED];
        foreach ($DB->get_records(resets::TABLE, $key, 'id DESC') as $archive) {
            if (!isset($ledger->get_present()[clock::day($archive->timecompleted)])) {
                self::put_back($archive);
            }
        }
    }

    /**
     * Puts archived issues back, unless those that replaced them have been deleted or replaced in turn.
     *
     * @param \stdClass $archive
     */
    private static function put_back(\stdClass $archive): void {
        global $DB;
        foreach (work::list_rows(resets::read_content($archive))[self::ISSUES] ?? [] as $issue) {
            $key = ['userid' => $archive->userid, 'customcertid' => $issue['customcertid']];
            $id = $DB->get_field(self::ISSUES, 'MIN(id)', $key + ['timecreated' => $archive->timecompleted]);
            if (!$id) {
                return;
            }
            $DB->update_record(self::ISSUES, ['id' => $id, 'userid' => $archive->userid] + $issue);
        }
        $DB->delete_records(resets::TABLE, ['id' => $archive->id]);
    }
}
