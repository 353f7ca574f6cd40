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

use core\event\base as event;

/**
 * Records what a learner does in a course that they have completed before, from Moodle's events.
 *
 * It stores facts and takes no lock. The next comparison decides whether they are training.
 *
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class work_recorder {
    /** @var string[] Creating these is no work of its own. "assessable" repeats the event of a post or submission. */
    private const OTHER_TARGETS = ['assessable', 'category', 'comment', 'discussion_subscription', 'subscription'];

    /** @var int The values of one report from a package arrive one by one, within this time. */
    private const REPORT_SECONDS = 5;

    /**
     * Records an event if it is a learner's work. Moodle calls this for every event, so most return without a query.
     *
     * @param event $event
     */
    public static function observe(event $event): void {
        $kind = self::classify($event);
        if (!$kind || during_initial_install() || \core\session\manager::is_loggedinas()) {
            return;
        }
        $userid = (int) ($kind === recorded_work::PASS ? $event->relateduserid : $event->userid);
        if (!self::has_training($userid, $event->courseid)) {
            return;
        }
        $key = recorded_work::create_key($userid, $event->courseid, "cm$event->contextinstanceid", $kind);
        match ($kind) {
            recorded_work::VIEW => self::record_view($event, $key),
            recorded_work::SITTING => self::record_sitting($event, $key),
            recorded_work::PASS => self::record_report($event, $key),
            recorded_work::CONTRIBUTION => self::record_contribution($event, $key),
        };
        if ($kind === recorded_work::VIEW ? self::is_awaited($event) : $kind !== recorded_work::SITTING) {
            work_checks::request($userid);
        }
    }

    /**
     * Returns whether a renewal that is open may need nothing more of an activity than this view.
     *
     * @param event $event
     * @return bool
     */
    private static function is_awaited(event $event): bool {
        $activity = get_fast_modinfo($event->courseid)->get_cm($event->contextinstanceid);
        if (!$activity->completion || !course_structure::needs_only_view($activity)) {
            return false;
        }
        $ledger = ledger::load($event->userid, $event->courseid);
        $opening = (new renewal_rule($ledger, $ledger->criteria))->get_opening_time();
        $isopen = $opening && $opening <= time();
        return $isopen && in_array("cm$activity->id", renewal_progress::read($ledger->get_leading())->missing);
    }

    /**
     * Returns the kind of work that an event may be, or an empty string.
     *
     * @param event $event
     * @return string
     */
    private static function classify(event $event): string {
        if ($event->contextlevel != CONTEXT_MODULE || !str_starts_with($event->component, 'mod_')) {
            return '';
        }
        $isnew = $event->crud === 'c' && $event->edulevel == event::LEVEL_PARTICIPATING;
        return match (true) {
            $event instanceof \mod_scorm\event\cmielement_submitted => recorded_work::PASS,
            $event instanceof \mod_scorm\event\sco_launched => recorded_work::SITTING,
            $event instanceof \mod_book\event\chapter_viewed, $event instanceof \mod_wiki\event\page_viewed => recorded_work::VIEW,
            $event instanceof \core\event\course_module_viewed => $event->component === 'mod_book' ? '' : recorded_work::VIEW,
            attempts::can_read(substr($event->component, strlen('mod_'))) => '',
            $event instanceof \mod_workshop\event\submission_updated => recorded_work::CONTRIBUTION,
            $isnew && !in_array($event->target, self::OTHER_TARGETS) => recorded_work::CONTRIBUTION,
            default => '',
        };
    }

    /**
     * Returns whether a user has training to renew in a course, or in a course that needs it.
     *
     * @param int $userid
     * @param int $courseid
     * @return bool
     */
    public static function has_training(int $userid, int $courseid): bool {
        global $DB;
        $parents = 'SELECT course FROM {course_completion_criteria} WHERE courseinstance = ?';
        $grandparents = "SELECT course FROM {course_completion_criteria} WHERE courseinstance IN ($parents)";
        $where = "userid = ? AND (courseid = ? OR courseid IN ($parents) OR courseid IN ($grandparents))";
        return $DB->record_exists_select(ledger::TABLE, $where, [$userid, $courseid, $courseid, $courseid]);
    }

    /**
     * Records that an activity was opened. Moodle counts a book as viewed at its last chapter.
     *
     * @param event $event
     * @param array $key
     */
    private static function record_view(event $event, array $key): void {
        global $DB;
        if ($event instanceof \mod_book\event\chapter_viewed) {
            $chapter = $event->get_record_snapshot('book_chapters', $event->objectid);
            $islater = 'bookid = ? AND pagenum > ? AND hidden = 0';
            if ($DB->record_exists_select('book_chapters', $islater, [$chapter->bookid, $chapter->pagenum])) {
                return;
            }
        }
        $DB->delete_records(recorded_work::TABLE, $key);
        $DB->insert_record(recorded_work::TABLE, $key + ['timecreated' => $event->timecreated], false);
        if ($event->component === 'mod_scorm') {
            self::record_launch($event, ['kind' => recorded_work::LAUNCH] + $key);
        }
    }

    /**
     * Records that a package was entered, so that its report is awaited.
     *
     * @param event $event
     * @param array $key
     */
    private static function record_sitting(event $event, array $key): void {
        global $DB;
        $DB->delete_records(recorded_work::TABLE, $key);
        $values = ['itemid' => $event->objectid, 'timecreated' => $event->timecreated];
        $DB->insert_record(recorded_work::TABLE, $key + $values, false);
        self::record_launch($event, ['kind' => recorded_work::LAUNCH] + $key);
    }

    /**
     * Records the time spent in a package before today, from which the length of today's sitting follows.
     *
     * @param event $event
     * @param array $key
     */
    private static function record_launch(event $event, array $key): void {
        global $DB;
        $istoday = 'userid = :userid AND cmid = :cmid AND kind = :kind AND timecreated >= :midnight';
        $midnight = clock::add($event->timecreated, '0 day');
        if (!$DB->record_exists_select(recorded_work::TABLE, $istoday, $key + ['midnight' => $midnight])) {
            $activity = get_fast_modinfo($event->courseid, -1)->get_cm($event->contextinstanceid);
            $seconds = packages::read_seconds($key['userid'], $activity->instance);
            $DB->insert_record(recorded_work::TABLE, $key + ['timecreated' => $event->timecreated, 'amount' => $seconds], false);
        }
    }

    /**
     * Records a status or score that leaves an old attempt at a package passed.
     *
     * @param event $event
     * @param array $key
     */
    private static function record_report(event $event, array $key): void {
        global $DB;
        $report = package_report::read($event);
        if (!$report) {
            return;
        }
        $key['itemid'] = $report->scoid;
        $islatest = 'userid = :userid AND cmid = :cmid AND itemid = :itemid AND kind IN (:pass, :repeat) AND timecreated >= :since';
        $params = $key + [
            'pass' => recorded_work::PASS, 'repeat' => recorded_work::REPEAT, 'since' => $event->timecreated - self::REPORT_SECONDS,
        ];
        $earlierkinds = $DB->get_fieldset_select(recorded_work::TABLE, 'kind', $islatest, $params);
        $DB->delete_records_select(recorded_work::TABLE, $islatest, $params);
        if ($report->score === null) {
            return;
        }
        $isnew = $report->isnew || in_array(recorded_work::PASS, $earlierkinds);
        $key['kind'] = $isnew ? recorded_work::PASS : recorded_work::REPEAT;
        $DB->insert_record(recorded_work::TABLE, $key + ['timecreated' => $event->timecreated, 'amount' => $report->score], false);
    }

    /**
     * Records a contribution, with the id under which Moodle rates it.
     *
     * @param event $event
     * @param array $key
     */
    private static function record_contribution(event $event, array $key): void {
        global $DB;
        $itemid = $event->objectid;
        if ($event instanceof \mod_forum\event\discussion_created) {
            $itemid = $DB->get_field('forum_discussions', 'firstpost', ['id' => $itemid]);
        }
        $DB->insert_record(recorded_work::TABLE, $key + ['itemid' => (int) $itemid, 'timecreated' => $event->timecreated], false);
    }
}
