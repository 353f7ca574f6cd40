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

/**
 * Reads and writes competency ratings in bulk for the driver moodle-rest, which decides the ratings and their notes.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class ratings {
    /**
     * Returns users' ratings.
     *
     * Each result has user and competency (ids: 0 for none, -1 for several), suspended, grades and notes, newest first.
     *
     * @param array $input framework: its id; rows: user and competency, both by ID number
     * @return array
     */
    public static function read(array $input): array {
        require_capability('moodle/competency:usercompetencyview', \context_system::instance());
        $users = self::load_users(array_column($input['rows'], 'user'));
        $competencies = self::load_competencies((int) ($input['framework'] ?? 0), array_column($input['rows'], 'competency'));
        $notes = self::load_notes(array_column($users, 'id'), array_column($competencies, 'id'));
        $results = [];
        foreach ($input['rows'] as $row) {
            $user = $users[$row['user']] ?? ['id' => 0, 'suspended' => false];
            $competency = $competencies[$row['competency']] ?? ['id' => 0, 'grades' => []];
            $results[] = [
                'user' => $user['id'],
                'suspended' => $user['suspended'],
                'competency' => $competency['id'],
                'grades' => $competency['grades'],
                'notes' => $notes[$user['id']][$competency['id']] ?? [],
            ];
        }
        return $results;
    }

    /**
     * Rates users.
     *
     * @param array $input rows: user and competency (both by id), grade and note
     * @return array for each row whether it was done
     */
    public static function write(array $input): array {
        require_capability('moodle/competency:competencygrade', \context_system::instance());
        $done = [];
        foreach ($input['rows'] as $row) {
            try {
                api::grade_competency((int) $row['user'], (int) $row['competency'], (int) $row['grade'], (string) $row['note']);
                $done[] = true;
            } catch (\Exception $error) {
                debugging(get_class($error) . ' while rating', DEBUG_DEVELOPER);
                $done[] = false;
            }
        }
        return $done;
    }

    /**
     * Returns how many values a competency's scale has, and which are proficient.
     *
     * @param competency $competency
     * @return array
     */
    public static function describe_scale(competency $competency): array {
        $config = $competency->get('scaleconfiguration') ?: $competency->get_framework()->get('scaleconfiguration');
        $proficient = array_filter(json_decode($config, true), fn($value) => !empty($value['proficient']));
        return [
            'values' => count($competency->get_scale()->load_items()),
            'proficient' => array_map('intval', array_column($proficient, 'id')),
        ];
    }

    /**
     * Returns the id and suspension of users, by ID number.
     *
     * @param array $idnumbers
     * @return array
     */
    private static function load_users(array $idnumbers): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal(array_unique($idnumbers), onemptyitems: '');
        $users = [];
        $rows = $DB->get_records_select('user', "deleted = 0 AND idnumber $in", $params, 'id', 'id, idnumber, suspended');
        foreach ($rows as $user) {
            $isshared = isset($users[$user->idnumber]);
            $users[$user->idnumber] = ['id' => $isshared ? -1 : (int) $user->id, 'suspended' => (bool) $user->suspended];
        }
        return $users;
    }

    /**
     * Returns the id and grades of competencies, by ID number.
     *
     * @param int $frameworkid
     * @param array $idnumbers
     * @return array
     */
    private static function load_competencies(int $frameworkid, array $idnumbers): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal(array_unique($idnumbers), onemptyitems: '');
        $competencies = [];
        $items = competency::get_records_select("competencyframeworkid = ? AND idnumber $in", [$frameworkid, ...$params]);
        foreach ($items as $item) {
            $competencies[$item->get('idnumber')] = ['id' => (int) $item->get('id'), 'grades' => self::describe_scale($item)];
        }
        return $competencies;
    }

    /**
     * Returns the notes of ratings, newest first, by user id and competency id.
     *
     * @param array $userids
     * @param array $competencyids
     * @return array
     */
    private static function load_notes(array $userids, array $competencyids): array {
        global $DB;
        [$inusers, $userparams] = $DB->get_in_or_equal($userids, onemptyitems: 0);
        [$incompetencies, $competencyparams] = $DB->get_in_or_equal($competencyids, onemptyitems: 0);
        $sql = "SELECT e.id, u.userid, u.competencyid, e.note
                  FROM {competency_evidence} e
                  JOIN {competency_usercomp} u ON u.id = e.usercompetencyid
                 WHERE u.userid $inusers AND u.competencyid $incompetencies
              ORDER BY e.timecreated DESC, e.id DESC";
        $notes = [];
        foreach ($DB->get_records_sql($sql, [...$userparams, ...$competencyparams]) as $row) {
            $notes[$row->userid][$row->competencyid][] = (string) $row->note;
        }
        return $notes;
    }
}
