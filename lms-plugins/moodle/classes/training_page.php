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
 * Shows a user's training: where it came from and when it expires.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class training_page {
    /**
     * Returns whether the current user may see a user's training.
     *
     * @param int $userid
     * @return bool
     */
    public static function can_view(int $userid): bool {
        global $USER;
        $isown = $userid == $USER->id && !isguestuser();
        return setup::is_done() && ($isown || has_capability('local/esrbridge:viewtraining', \context_user::instance($userid)));
    }

    /**
     * Returns a user's ledgers by course id. They are compared first, unless that would mean waiting for the bridge.
     *
     * @param int $userid
     * @return array
     */
    public static function load_ledgers(int $userid): array {
        global $DB;
        $compared = work_checks::compare_if_free([$userid]);
        if ($compared !== null) {
            return $compared[$userid] ?? [];
        }
        $rows = [];
        foreach ($DB->get_records(ledger::TABLE, ['userid' => $userid]) as $row) {
            $rows[$row->courseid][] = $row;
        }
        $courses = array_intersect_key(courses::load(), $rows);
        return array_map(fn($course) => new ledger($userid, $course, $rows[$course->id]), $courses);
    }

    /**
     * Describes a record in one or two sentences.
     *
     * @param \stdClass $record
     * @return string
     */
    public static function describe(\stdClass $record): string {
        $name = $record->origin === 'bridge' ? 'completedinesr' : 'completedon';
        $text = get_string($name, 'local_esrbridge', clock::display($record->timecompleted));
        if (!$record->timeexpires) {
            return $text;
        }
        $name = ledger::get_site_rules()->has_expired($record) ? 'expiredon' : 'validuntil';
        return "$text " . get_string($name, 'local_esrbridge', clock::display($record->timeexpires));
    }

    /**
     * Returns the context for the template local_esrbridge/training.
     *
     * @param int $userid
     * @return array
     */
    public static function export(int $userid): array {
        global $DB;
        $completions = [];
        $ledgers = self::load_ledgers($userid);
        uasort($ledgers, fn($first, $second) => strcasecmp($first->course->fullname, $second->course->fullname));
        foreach ($ledgers as $courseid => $ledger) {
            $context = \context_course::instance($courseid);
            $cancorrect = has_capability('local/esrbridge:correct', $context);
            $canreset = $cancorrect && resets::are_allowed();
            $ischecking = self::is_being_checked($ledger);
            foreach ($ledger->get_present() as $record) {
                $status = get_string(self::name_status($ledger, $record), 'local_esrbridge');
                if ($ischecking && $record === $ledger->get_leading()) {
                    $status = get_string('statuschecking', 'local_esrbridge', $status);
                }
                $correcturl = new \moodle_url('/local/esrbridge/correct.php', ['id' => $record->id]);
                $reseturl = new \moodle_url('/local/esrbridge/reset.php', ['record' => $record->id]);
                $completions[] = self::export_dates($record) + [
                    'name' => format_string($ledger->course->fullname, true, ['context' => $context, 'escape' => false]),
                    'url' => (new \moodle_url('/course/view.php', ['id' => $courseid]))->out(false),
                    'origin' => get_string(self::name_source($record), 'local_esrbridge'),
                    'status' => $status,
                    'correcturl' => $cancorrect ? $correcturl->out(false) : '',
                    'reseturl' => $canreset && $record === $ledger->get_due() ? $reseturl->out(false) : '',
                ];
            }
        }
        $items = $DB->get_records(evidence::TABLE, ['userid' => $userid], 'timecompleted DESC');
        $evidence = array_values(array_map(fn($item) => self::export_dates($item) + ['name' => $item->name], $items));
        $archives = self::export_archives($userid, $ledgers);
        return [
            'archives' => $archives,
            'hasarchives' => (bool) $archives,
            'completions' => $completions,
            'hascompletions' => (bool) $completions,
            'evidence' => $evidence,
            'hasevidence' => (bool) $evidence,
        ];
    }

    /**
     * Returns whether work that could renew a ledger's training has yet to be judged.
     *
     * @param ledger $ledger
     * @return bool
     */
    private static function is_being_checked(ledger $ledger): bool {
        if (!$ledger->get_leading() || !(new renewal_rule($ledger, $ledger->criteria))->is_open()) {
            return false;
        }
        if ($ledger->iscompared) {
            return (bool) late_results::list_parts($ledger);
        }
        return work_checks::is_queued($ledger->userid) || work_checks::may_have_missed_work($ledger);
    }

    /**
     * Describes the work that resets have archived, newest first.
     *
     * @param int $userid
     * @param array $ledgers
     * @return array
     */
    private static function export_archives(int $userid, array $ledgers): array {
        global $DB;
        $archives = [];
        $params = [$userid, resets::DONE, resets::REISSUED];
        foreach ($DB->get_records_select(resets::TABLE, 'userid = ? AND state IN (?, ?)', $params, 'id DESC') as $reset) {
            $isreset = $reset->state === resets::DONE;
            $context = \context_course::instance($reset->courseid);
            $ledger = $ledgers[$reset->courseid] ?? null;
            $mayundo = $isreset && $ledger && !$ledger->get_current() && has_capability('local/esrbridge:correct', $context);
            [$work, $content] = [new work($userid, $reset->courseid), resets::read_content($reset)];
            $canundo = $mayundo && $work->fits($content);
            $undourl = $canundo ? new \moodle_url('/local/esrbridge/reset.php', ['undo' => $reset->id]) : null;
            $archives[] = [
                'name' => $context->get_context_name(false, false, false),
                'completed' => $isreset && $reset->timecompleted ? clock::display($reset->timecompleted) : '',
                'archived' => clock::display($reset->timecreated),
                'lines' => $work->describe($content, has_capability('moodle/grade:viewhidden', $context)),
                'readurl' => archive_page::load($reset->id)?->get_url()->out(false) ?? '',
                'haschanged' => $mayundo && !$canundo,
                'undourl' => (self::get_start_undo_url($ledger, $reset) ?? $undourl)?->out(false) ?? '',
            ];
        }
        return $archives;
    }

    /**
     * Returns the page that undoes the start of a renewal, if an archive is one that the current user can undo.
     *
     * @param ledger|null $ledger
     * @param \stdClass $reset
     * @return \moodle_url|null
     */
    private static function get_start_undo_url(?ledger $ledger, \stdClass $reset): ?\moodle_url {
        global $USER;
        $context = \context_course::instance($reset->courseid);
        $ismanager = has_capability('local/esrbridge:correct', $context);
        $mayundo = $ledger && early_renewal::is_start($reset) && ($ismanager || $reset->userid == $USER->id);
        if (!$mayundo || !isset(early_renewal::list_undoable($ledger, $ismanager)[$reset->id])) {
            return null;
        }
        return new \moodle_url('/local/esrbridge/renew.php', ['id' => $reset->courseid, 'undo' => 1, 'userid' => $reset->userid]);
    }

    /**
     * Returns the name of the string for where a record came from, and what it rests on.
     *
     * @param \stdClass $record
     * @return string
     */
    private static function name_source(\stdClass $record): string {
        $hasbasis = basis::is_assessed($record->basis) || $record->basis === basis::UNKNOWN;
        return $record->origin === 'lms' && $hasbasis ? "originlms:$record->basis" : 'origin' . ($record->origin ?: 'unknown');
    }

    /**
     * Returns the name of the string for a record's status.
     *
     * @param ledger $ledger
     * @param \stdClass $record
     * @return string
     */
    private static function name_status(ledger $ledger, \stdClass $record): string {
        if ($record->timecompleted < $ledger->get_leading()->timecompleted) {
            return 'statusearlier';
        }
        if ($record !== $ledger->get_leading() && $record->origin === 'bridge') {
            return 'statusoutlasted';
        }
        $rules = ledger::get_site_rules();
        if ($record === $ledger->choose_valid()) {
            return $record->basis === basis::UNKNOWN ? 'statusunexplained' : 'statuscomplete';
        }
        if (!due_courses::includes($ledger)) {
            return $rules->has_expired($record) ? 'statusexpirednotdue' : 'statusnotdue';
        }
        return $rules->has_expired($record) ? 'statusexpired' : 'statusdue';
    }

    /**
     * Returns the dates of a record or an item of evidence.
     *
     * @param \stdClass $record
     * @return array
     */
    private static function export_dates(\stdClass $record): array {
        return [
            'completed' => clock::display($record->timecompleted),
            'expires' => $record->timeexpires ? clock::display($record->timeexpires) : get_string('noexpiry', 'local_esrbridge'),
        ];
    }
}
