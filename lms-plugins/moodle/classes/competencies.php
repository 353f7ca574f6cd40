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

use core_competency\api;
use core_competency\competency;
use core_competency\evidence as rating;

/**
 * Keeps the rating of a course's competency proficient for as long as the user's transferred training is valid.
 *
 * The competency has the course's ID number, in the framework that the set-up chose. The driver moodle-rest writes
 * ratings too, with a note in JSON. A rating that a person has given since is never taken away.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class competencies {
    /** @var string Marks this plugin's ratings, and shows their origin. */
    private const URL = '/local/esrbridge/index.php';

    /** @var array Each course's competency, by course id. */
    private static array $cache = [];

    /**
     * Rates the user as their ledger says, if the bridge has ever written to it or rated them.
     *
     * @param ledger $ledger
     */
    public static function update(ledger $ledger): void {
        $hascopies = in_array('bridge', array_column($ledger->records, 'origin'));
        if (!$competency = self::get_competency($ledger->course, $hascopies)) {
            return;
        }
        $last = current(self::load_ratings($ledger->userid, $competency->get('id')));
        $isours = $last && self::is_ours($last);
        $leading = $ledger->get_leading();
        if ($leading && !$ledger->get_rules()->has_expired($leading)) {
            $note = training_page::describe($leading);
            $isnew = !$last || ($isours ? $last->note !== $note : $last->timecreated * 1000 < $leading->noticedms - 1000);
            if ($isnew && ($hascopies || ($isours && !self::is_valid_note($last)))) {
                self::rate($ledger->userid, $competency, true, $note);
            }
        } else if ($isours && $last->proficiency && !self::is_valid_note($last)) {
            $note = $leading ? training_page::describe($leading) : get_string('ratingwithdrawn', 'local_esrbridge');
            self::rate($ledger->userid, $competency, false, $note);
        }
    }

    /**
     * Lets the ratings of the driver moodle-rest lapse when their notes have expired.
     */
    public static function lapse_notes(): void {
        global $DB;
        $sql = "SELECT DISTINCT u.id, u.userid, u.competencyid
                  FROM {competency_usercomp} u
                  JOIN {competency} c ON c.id = u.competencyid
                  JOIN {competency_evidence} e ON e.usercompetencyid = u.id
                  JOIN {user} p ON p.id = u.userid AND p.deleted = 0
                 WHERE c.competencyframeworkid = ? AND u.proficiency = 1 AND " . $DB->sql_like('e.note', '?') . "
                       AND NOT EXISTS (SELECT 1 FROM {competency_evidence} later
                                        WHERE later.usercompetencyid = u.id AND later.id > e.id AND later.grade > 0)";
        foreach ($DB->get_records_sql($sql, [self::get_framework_id(), '{%"expires"%']) as $row) {
            $last = current(self::load_ratings($row->userid, $row->competencyid));
            $note = self::parse_note($last);
            // One competency holds all evidence, so the expiry of the last item says nothing about it.
            if ($note && empty($note['reference']) && !self::is_valid_note($last)) {
                $text = get_string('expiredon', 'local_esrbridge', clock::display(clock::midnight($note['expires'])));
                self::rate($row->userid, new competency($row->competencyid), false, $text);
            }
        }
    }

    /**
     * Deletes the ratings that the driver moodle-rest gave for a day, so that it would give them again.
     *
     * @param ledger $ledger
     * @param string $day
     */
    public static function delete_notes(ledger $ledger, string $day): void {
        global $DB;
        $competency = self::get_competency($ledger->course, false);
        $ratings = $competency ? self::load_ratings($ledger->userid, $competency->get('id')) : [];
        $wrong = array_filter($ratings, fn($rating) => (self::parse_note($rating)['completed'] ?? '') === $day);
        $DB->delete_records_list('competency_evidence', 'id', array_keys($wrong));
        if (isset($wrong[array_key_first($ratings)])) {
            self::rate($ledger->userid, $competency, false, get_string('ratingwithdrawn', 'local_esrbridge'));
            self::update($ledger);
        }
    }

    /**
     * Returns the framework's id, or 0 if no ratings are wanted.
     *
     * @return int
     */
    private static function get_framework_id(): int {
        return api::is_enabled() ? (int) get_config('local_esrbridge', 'framework') : 0;
    }

    /**
     * Returns a course's competency.
     *
     * @param \stdClass $course
     * @param bool $creates whether to create a missing one
     * @return competency|null
     */
    public static function get_competency(\stdClass $course, bool $creates): ?competency {
        global $DB;
        if (isset(self::$cache[$course->id]) || !$frameworkid = self::get_framework_id()) {
            return self::$cache[$course->id] ?? null;
        }
        $key = ['competencyframeworkid' => $frameworkid, 'idnumber' => $course->idnumber];
        if ($competency = competency::get_record($key) ?: self::find_earlier($course->id, $frameworkid)) {
            self::remember($course->id, $competency);
            return self::$cache[$course->id] = $competency;
        }
        if (!$creates || !$DB->record_exists('competency_framework', ['id' => $frameworkid])) {
            return null;
        }
        $name = \core_text::substr(clean_param($course->fullname, PARAM_NOTAGS), 0, 100);
        $competency = (new competency(0, (object) ($key + ['shortname' => $name, 'description' => ''])))->create();
        self::remember($course->id, $competency);
        return $competency;
    }

    /**
     * Forgets which competency a deleted course had.
     *
     * @param int $courseid
     */
    public static function forget(int $courseid): void {
        unset_config("competency_$courseid", 'local_esrbridge');
    }

    /**
     * Returns the competency that a course had before its ID number was edited, unless another course has that number.
     *
     * Its ratings would otherwise never lapse.
     *
     * @param int $courseid
     * @param int $frameworkid
     * @return competency|null
     */
    private static function find_earlier(int $courseid, int $frameworkid): ?competency {
        $id = get_config('local_esrbridge', "competency_$courseid");
        $competency = $id ? competency::get_record(['id' => $id, 'competencyframeworkid' => $frameworkid]) : null;
        return $competency && !isset(courses::by_idnumber()[$competency->get('idnumber')]) ? $competency : null;
    }

    /**
     * Stores which competency a course has.
     *
     * @param int $courseid
     * @param competency $competency
     */
    private static function remember(int $courseid, competency $competency): void {
        if (get_config('local_esrbridge', "competency_$courseid") != $competency->get('id')) {
            set_config("competency_$courseid", $competency->get('id'), 'local_esrbridge');
        }
    }

    /**
     * Returns the evidence that set a user's rating, newest first, each with the current proficiency.
     *
     * @param int $userid
     * @param int $competencyid
     * @return array
     */
    private static function load_ratings(int $userid, int $competencyid): array {
        global $DB;
        $sql = "SELECT e.id, e.note, e.url, e.timecreated, u.proficiency
                  FROM {competency_evidence} e
                  JOIN {competency_usercomp} u ON u.id = e.usercompetencyid
                 WHERE u.userid = ? AND u.competencyid = ? AND e.action = ?
              ORDER BY e.id DESC";
        return $DB->get_records_sql($sql, [$userid, $competencyid, rating::ACTION_OVERRIDE]);
    }

    /**
     * Gives the highest proficient grade, or the lowest that is not. The description outlasts this plugin.
     *
     * Moodle's own function takes 20 queries, and would e-mail badges and complete parent competencies for ever.
     *
     * @param int $userid
     * @param competency $competency
     * @param bool $isproficient
     * @param string $note
     */
    private static function rate(int $userid, competency $competency, bool $isproficient, string $note): void {
        global $DB, $USER;
        static $grades = [];
        $grades[$competency->get('id')] ??= self::describe_scale($competency);
        ['values' => $count, 'proficient' => $proficient] = $grades[$competency->get('id')];
        $grade = $isproficient ? max($proficient) : (current(array_diff(range(1, $count), $proficient)) ?: null);
        $stamp = ['timemodified' => time(), 'usermodified' => $USER->id];
        $key = ['userid' => $userid, 'competencyid' => $competency->get('id')];
        $values = ['grade' => $grade, 'proficiency' => $grade ? (int) $isproficient : null] + $stamp;
        if ($id = $DB->get_field('competency_usercomp', 'id', $key)) {
            $DB->update_record('competency_usercomp', ['id' => $id] + $values);
        } else {
            $id = $DB->insert_record('competency_usercomp', $key + $values + ['status' => 0, 'timecreated' => time()]);
        }
        $DB->insert_record('competency_evidence', $stamp + [
            'usercompetencyid' => $id, 'contextid' => \context_user::instance($userid)->id, 'action' => rating::ACTION_OVERRIDE,
            'descidentifier' => 'evidence_manualoverride', 'desccomponent' => 'core_competency', 'timecreated' => time(),
            'url' => (new \moodle_url(self::URL, ['userid' => $userid]))->out(false), 'grade' => $grade, 'note' => $note,
        ], false);
    }

    /**
     * Returns how many values a competency's scale has, and which are proficient.
     *
     * @param competency $competency
     * @return array
     */
    private static function describe_scale(competency $competency): array {
        $config = $competency->get('scaleconfiguration') ?: $competency->get_framework()->get('scaleconfiguration');
        $proficient = array_filter(json_decode($config, true), fn($value) => !empty($value['proficient']));
        return [
            'values' => count($competency->get_scale()->load_items()),
            'proficient' => array_map('intval', array_column($proficient, 'id')),
        ];
    }

    /**
     * Returns whether this plugin or the driver moodle-rest gave a rating.
     *
     * @param \stdClass $rating
     * @return bool
     */
    private static function is_ours(\stdClass $rating): bool {
        return str_contains($rating->url ?? '', self::URL) || self::parse_note($rating);
    }

    /**
     * Returns whether the driver moodle-rest gave a rating for training that has not expired.
     *
     * @param \stdClass $rating
     * @return bool
     */
    private static function is_valid_note(\stdClass $rating): bool {
        $note = self::parse_note($rating);
        return $note && (empty($note['expires']) || $note['expires'] >= clock::day(time()));
    }

    /**
     * Returns the note of a rating that the driver moodle-rest gave.
     *
     * @param mixed $rating
     * @return array|null
     */
    private static function parse_note(mixed $rating): ?array {
        $note = json_decode($rating->note ?? '', true);
        return is_array($note) && ($note['source'] ?? '') === 'ESR' ? $note : null;
    }
}
