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
 * Has Custom certificate issue a renewed learner's certificates again, with the renewal's date, and archives the old issues.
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
        if (count($ledger->records) < 2 || !self::is_installed()) {
            return;
        }
        if (count($ledger->get_present()) < count($ledger->records)) {
            self::undo_removed($ledger);
        }
        $record = $ledger->get_current();
        if ($record && self::is_renewal($ledger, $record) && resets::are_allowed()) {
            foreach (get_fast_modinfo($ledger->course->id, -1)->get_instances_of('customcert') as $activity) {
                self::reissue($ledger, $record, $activity);
            }
        }
    }

    /**
     * Returns whether the site has Custom certificate.
     *
     * @return bool
     */
    private static function is_installed(): bool {
        $hascode = class_exists(certificate_issue_service::class) || class_exists(certificate::class);
        return $hascode && get_config('mod_customcert', 'version');
    }

    /**
     * Has Custom certificate make an issue, so that it decides the code and what is still to be e-mailed.
     * Its release 5.2 moved this to a service, and 5.3 has only that.
     *
     * @param int $certificateid
     * @param int $userid
     * @return int the issue's id
     */
    private static function issue(int $certificateid, int $userid): int {
        if (class_exists(certificate_issue_service::class)) {
            return certificate_issue_service::create()->issue_certificate($certificateid, $userid);
        }
        return certificate::issue_certificate($certificateid, $userid);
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
     * Replaces a managed account's issues from before a renewal, once the certificate's own restrictions are met.
     *
     * @param ledger $ledger
     * @param \stdClass $record
     * @param \cm_info $activity
     */
    private static function reissue(ledger $ledger, \stdClass $record, \cm_info $activity): void {
        global $DB;
        $issues = $DB->get_records(self::ISSUES, ['userid' => $ledger->userid, 'customcertid' => $activity->instance]);
        $isold = fn($issue) => clock::day($issue->timecreated) < clock::day($record->timecompleted);
        if (!array_filter($issues, $isold) || !links::list_managed([$ledger->userid])) {
            return;
        }
        if (!\core_availability\info_module::is_user_visible($activity->id, $ledger->userid, false)) {
            return;
        }
        resets::add($ledger, $record->timecompleted, resets::REISSUED, ["cm$activity->id" => [self::ISSUES => $issues]]);
        self::delete(array_keys($issues), $activity->context);
        $id = self::issue($activity->instance, $ledger->userid);
        $DB->set_field(self::ISSUES, 'timecreated', $record->timecompleted, ['id' => $id]);
    }

    /**
     * Deletes issues, with the copies of their PDFs that Custom certificate can store.
     *
     * @param int[] $ids
     * @param \context $context
     */
    private static function delete(array $ids, \context $context): void {
        global $DB;
        $DB->delete_records_list(self::ISSUES, 'id', $ids);
        foreach ($ids as $id) {
            get_file_storage()->delete_area_files($context->id, 'mod_customcert', work::FILES[self::ISSUES]['mod_customcert'], $id);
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
     * Puts archived issues back as they were, unless the one that replaced them has been deleted or replaced in turn.
     *
     * @param \stdClass $archive
     */
    private static function put_back(\stdClass $archive): void {
        global $DB;
        $content = resets::read_content($archive);
        $work = new work($archive->userid, $archive->courseid);
        if (!$work->fits($content)) {
            return;
        }
        $activity = $work->get_activity(array_key_first($content));
        $key = ['userid' => $archive->userid, 'customcertid' => $activity->instance, 'timecreated' => $archive->timecompleted];
        $newids = $DB->get_fieldset(self::ISSUES, 'id', $key);
        if (!$newids) {
            return;
        }
        self::delete($newids, $activity->context);
        $work->replace([], $content);
        archived_files::put_back($content);
        $DB->delete_records(resets::TABLE, ['id' => $archive->id]);
    }
}
