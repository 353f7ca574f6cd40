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

/**
 * Makes a restored course show what the ledger says, before the comparison can take the backup's completions for news.
 *
 * A copy waits until it has an ID number, because training is still added to and removed from its source until then.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class restored_ledgers {
    /**
     * Notes that a course's completions have come from a backup.
     *
     * @param int $courseid
     * @param int $sourceid the course that was backed up, or 0 if that was on another site
     */
    public static function add(int $courseid, int $sourceid): void {
        global $DB;
        $DB->set_field(ledger::TABLE, 'state', ledger::HISTORY, ['courseid' => $courseid, 'state' => ledger::CURRENT]);
        self::get_waiting()->set($courseid, $sourceid);
        courses::load(true);
    }

    /**
     * Forgets a deleted course.
     *
     * @param int $courseid
     */
    public static function forget(int $courseid): void {
        self::get_waiting()->clear($courseid);
    }

    /**
     * Reconciles each restored course that has an ID number. The caller holds the lock.
     */
    public static function reconcile(): void {
        foreach (array_intersect_key(self::get_waiting()->load(), courses::load()) as $courseid => $sourceid) {
            self::reconcile_course(courses::load()[$courseid], $sourceid);
            self::forget($courseid);
        }
    }

    /**
     * Reconciles a course. Doing so again after an interruption is harmless.
     *
     * @param \stdClass $course
     * @param int $sourceid
     */
    private static function reconcile_course(\stdClass $course, int $sourceid): void {
        global $DB;
        \core_php_time_limit::raise(HOURSECS);
        $stored = self::load_records($course->id);
        $sources = $sourceid == $course->id ? [] : self::load_records($sourceid);
        $issuccessor = $DB->record_exists(statuses::TABLE, ['courseid' => $sourceid, 'courseidnumber' => $course->idnumber]);
        $iscomplete = 'course = ? AND timecompleted > 0 AND userid IN (SELECT id FROM {user} WHERE deleted = 0)';
        $completions = $DB->get_records_select('course_completions', $iscomplete, [$course->id], '', 'userid, id, timecompleted');
        foreach (array_keys($stored + $sources + $completions) as $userid) {
            $ledger = new ledger($userid, $course, $stored[$userid] ?? []);
            $ledger->timeshown = $completions[$userid]->timecompleted ?? 0;
            self::inherit($ledger, $sources[$userid] ?? [], $issuccessor);
            self::confirm_corrections($ledger);
            writes::run_atomically(fn() => self::reconcile_ledger($ledger, $completions[$userid]->id ?? 0));
        }
    }

    /**
     * Takes over what the source knows now of the restored days, and of all other days if the course has replaced it.
     *
     * @param ledger $ledger
     * @param array $records the source's
     * @param bool $issuccessor whether the course has the ID number that the source had
     */
    private static function inherit(ledger $ledger, array $records, bool $issuccessor): void {
        foreach ($records as $record) {
            $day = clock::day($record->timecompleted);
            $own = $ledger->records[$day] ?? null;
            $isrestored = $own || $day === clock::day($ledger->timeshown);
            if (($issuccessor || $isrestored) && $record->noticedms >= ($own->noticedms ?? 0)) {
                $record->courseid = $ledger->course->id;
                $record->state = $record->state === ledger::CURRENT ? ledger::HISTORY : $record->state;
                $ledger->records[$day] = $record;
            }
        }
    }

    /**
     * Turns the days whose register was corrected into ordinary removals, because the backup may hold the wrong register.
     *
     * @param ledger $ledger
     */
    private static function confirm_corrections(ledger $ledger): void {
        foreach ($ledger->records as $record) {
            if ($record->basis === basis::REVOKED) {
                $record->basis = basis::ATTENDANCE;
            }
        }
    }

    /**
     * Makes the course show what one ledger says.
     *
     * @param ledger $ledger
     * @param int $completionid
     */
    private static function reconcile_ledger(ledger $ledger, int $completionid): void {
        $time = $ledger->timeshown;
        $shown = $ledger->records[clock::day($time)] ?? null;
        if (!$shown && $time >= ($ledger->get_newest()->timecompleted ?? 0)) {
            if ($time && $time === clock::midnight(clock::day($time))) {
                // The bridge writes midnight, and a backup may have no records.
                $ledger->add($ledger->create_record($time, ''));
            }
            $ledger->save();
            return; // The comparison judges it like any other completion that it has not seen.
        }
        if (ledger::is_present($shown)) {
            $shown->state = ledger::CURRENT;
            $shown->completionid = $completionid;
        } else if ($shown && $shown->origin !== 'bridge' && !$ledger->has_own_work()) {
            // Its work has come back with it, and would complete the course again.
            $ledger->criteria = (new criteria_reader([$ledger->userid]))->read($ledger);
            resets::clear_removed($ledger, $shown);
        }
        course_progress::apply($ledger);
    }

    /**
     * Returns a course's records by user id.
     *
     * @param int $courseid
     * @return array
     */
    private static function load_records(int $courseid): array {
        global $DB;
        $records = [];
        foreach ($DB->get_records(ledger::TABLE, ['courseid' => $courseid]) as $record) {
            $records[$record->userid][] = $record;
        }
        return $records;
    }

    /**
     * Returns the courses that wait, each with its source.
     *
     * @return course_flags
     */
    private static function get_waiting(): course_flags {
        return new course_flags('restored_');
    }
}
