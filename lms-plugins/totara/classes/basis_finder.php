<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Gives each day of a batch of users its basis, with a fixed number of queries, and none for days that the bridge wrote.
 *
 * The basis is stored with the day, because Totara deletes most of the evidence when the renewal window opens.
 */
final class basis_finder {
    /** Totara dates an optional or competency course set when it checks it. A register may well be marked this late. */
    private const MAX_DELAY_SECONDS = 14 * DAYSECS;

    private $days;
    private $paths;
    private $courses;

    /** @var \stdClass[][][] how each day was entered, by user id, certification id and day */
    private $entries = [];

    /**
     * Sets the basis of the days that have none yet.
     *
     * @param array $days by user id, certification id and day
     * @param bool $rechecks whether to look also for courses that were corrected to or from RPL
     */
    public static function update(array $days, bool $rechecks): void {
        $new = $known = [];
        foreach (comparison::flatten($days) as $day) {
            if ($day->state !== days::PRESENT || $day->origin === 'bridge') {
                continue;
            }
            if ($day->basis === null) {
                $new[] = $day;
            } else if ($rechecks) {
                $known[] = $day;
            }
        }
        $known = self::select_correctable($known);
        if (!$new && !$known) {
            return;
        }
        $finder = new self($days, self::list_users(array_merge($new, $known)));
        if ($new) {
            $finder->courses->load_archived(self::list_users($new));
            $finder->load_entries(self::list_users($new));
        }
        foreach ($new as $day) {
            $day->basis = $finder->examine($day);
        }
        foreach ($known as $day) {
            $day->basis = $finder->recheck($day);
        }
    }

    private function __construct(array $days, array $userids) {
        $this->days = $days;
        $this->paths = course_sets::load_all();
        $this->courses = new course_results($userids);
    }

    private static function list_users(array $days): array {
        return array_unique(array_column($days, 'userid'));
    }

    private static function select_correctable(array $days): array {
        if (!$days) {
            return [];
        }
        $withrpl = array_flip(course_results::find_users_with_rpl(self::list_users($days)));
        return array_filter($days, function ($day) use ($withrpl) {
            return isset($withrpl[$day->userid]) || $day->basis === basis::PRIOR_LEARNING;
        });
    }

    private function examine(\stdClass $day): string {
        $entry = $this->entries[$day->userid][$day->certifid][clock::day($day->timecompleted)] ?? null;
        if (!$entry || $entry->basis === null) {
            $name = $this->examine_courses($day, $day->timecompleted);
            // The content may have been quite different before the plugin was installed.
            return $name === basis::UNKNOWN && !($entry && $day->origin) ? basis::UNRECORDED : $name;
        }
        $names = [$this->examine_courses($day, $day->timecompleted, false)];
        if ($entry->timecertified) {
            $names[] = $this->examine_courses($day, $entry->timecertified);
        }
        return in_array(basis::PRIOR_LEARNING, $names, true) ? basis::PRIOR_LEARNING : $entry->basis;
    }

    /**
     * Returns the basis of the courses behind a certification at this time.
     *
     * @param bool $iscalculated whether Totara chose the time. If a person did, only courses that end on that day count.
     */
    private function examine_courses(\stdClass $day, int $time, bool $iscalculated = true): string {
        $previousday = clock::day($this->find_previous($day)->timecompleted ?? 0);
        $courses = $this->courses->list_current($day->userid, $time);
        $courses += $this->courses->list_archived($day->userid, $previousday, clock::day($time));
        $paths = $this->list_paths($day);
        foreach ($paths as $path) {
            $basis = $path->find_basis($courses) ?? $path->find_partial_basis($courses);
            if ($basis->is_on_day_of($time)) {
                return $basis->name;
            }
        }
        $basis = $paths && $iscalculated ? $paths[0]->find_basis($courses) : null;
        if (!$basis) {
            return basis::UNRECORDED;
        }
        $isrecent = $time - $basis->time <= self::MAX_DELAY_SECONDS && clock::day($basis->time) > $previousday;
        return $isrecent || $basis->is_prior_learning() ? $basis->name : basis::UNKNOWN;
    }

    /**
     * Only courses that complete a path on that very day change a basis. Archiving them or deleting an RPL does not.
     */
    private function recheck(\stdClass $day): string {
        $courses = $this->courses->list_current($day->userid, $day->timecompleted);
        foreach ($this->list_paths($day) as $path) {
            $basis = $path->find_basis($courses);
            if ($basis && $basis->is_on_day_of($day->timecompleted) && $basis->name !== basis::UNRECORDED) {
                return $basis->is_prior_learning() || $day->basis === basis::PRIOR_LEARNING ? $basis->name : $day->basis;
            }
        }
        return $day->basis;
    }

    /**
     * Returns the certification's paths, the likelier first. Totara does not store which one a completion took.
     *
     * @return course_sets[]
     */
    private function list_paths(\stdClass $day): array {
        $paths = $this->paths[$day->certifid] ?? [];
        $isrenewal = ($this->find_previous($day)->timeexpires ?? 0) > $day->timecompleted;
        $ordered = [$paths[course_sets::PRIMARY_PATH] ?? null, $paths[course_sets::RENEWAL_PATH] ?? null];
        return array_values(array_filter($isrenewal ? array_reverse($ordered) : $ordered));
    }

    private function find_previous(\stdClass $day): ?\stdClass {
        $previous = null;
        foreach ($this->days[$day->userid][$day->certifid] as $other) {
            $isearlier = $other->state === days::PRESENT && $other->timecompleted < $day->timecompleted;
            if ($isearlier && $other->timecompleted > ($previous->timecompleted ?? 0)) {
                $previous = $other;
            }
        }
        return $previous;
    }

    /**
     * Reads from the completion log who first entered each day. An entry's basis is null if Totara did, from courses.
     */
    private function load_entries(array $userids): void {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($userids);
        $messages = [
            'User certified%', 'Automated fix%', '%during import, user certified%', 'Uploaded completion%', 'Completion %manually%',
        ];
        $matches = implode(' OR ', array_fill(0, count($messages), $DB->sql_like('l.description', '?')));
        $sql = "SELECT l.userid, p.certifid, l.description
                  FROM {prog_completion_log} l
                  JOIN {prog} p ON p.id = l.programid AND p.certifid > 0
                 WHERE l.userid $in AND ($matches)
              ORDER BY l.id";
        foreach ($DB->get_recordset_sql($sql, array_merge($params, $messages)) as $row) {
            if (preg_match('~^([^<]*).*?<li>Completion date: [^<]*\(([1-9]\d*)\)</li>~s', $row->description, $match)) {
                $this->add_entry($row->userid, $row->certifid, $match[1], $match[2]);
            }
        }
    }

    private function add_entry(int $userid, int $certifid, string $message, int $time): void {
        $entries = $this->entries[$userid][$certifid] ?? [];
        $entry = (object) ['basis' => null, 'timecertified' => 0];
        if (strpos($message, 'import') !== false) {
            $entry->basis = basis::UPLOAD;
        } else if (strpos($message, 'manually') !== false) {
            $entry->basis = basis::SIGN_OFF;
            $last = end($entries);
            $state = $this->days[$userid][$certifid][(string) key($entries)]->state ?? '';
            if ($last && $state !== days::PRESENT) { // The editor gave that completion another day.
                $entry->timecertified = $last->timecertified;
            }
        } else {
            $entry->timecertified = $time;
        }
        $this->entries[$userid][$certifid] = $entries + [clock::day($time) => $entry];
    }
}
