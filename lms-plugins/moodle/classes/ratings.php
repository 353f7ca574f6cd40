<?php
// Part of ESR Bridge for Moodle, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

use core_competency\api;
use core_competency\competency;

/**
 * Reads and writes competency ratings in bulk. The bridge decides the ratings and their notes.
 */
final class ratings {

    /**
     * Returns users' current ratings.
     *
     * @param array $input framework: its id; rows: [{user, competency}], both by ID number
     * @return array for each row [{user, suspended, competency, grades, notes}]: ids, 0 where there is none and -1
     *     where there are several; how many values the scale has, and which are proficient; notes, newest first
     */
    public static function read(array $input): array {
        require_capability('moodle/competency:usercompetencyview', \context_system::instance());
        $users = self::users(array_column($input['rows'], 'user'));
        $framework = (int) ($input['framework'] ?? 0);
        $competencies = self::competencies($framework, array_column($input['rows'], 'competency'));
        $notes = self::notes(array_column($users, 'id'), array_column($competencies, 'id'));
        $answers = [];
        foreach ($input['rows'] as $row) {
            $user = $users[$row['user']] ?? ['id' => 0, 'suspended' => false];
            $competency = $competencies[$row['competency']] ?? ['id' => 0, 'grades' => []];
            $answers[] = [
                'user' => $user['id'],
                'suspended' => $user['suspended'],
                'competency' => $competency['id'],
                'grades' => $competency['grades'],
                'notes' => $notes[$user['id']][$competency['id']] ?? [],
            ];
        }
        return $answers;
    }

    /**
     * Rates people.
     *
     * @param array $input rows: [{user, competency, grade, note}], both by id
     * @return array for each row whether it was done
     */
    public static function make(array $input): array {
        require_capability('moodle/competency:competencygrade', \context_system::instance());
        $done = [];
        foreach ($input['rows'] as $row) {
            try {
                [$user, $competency, $grade] = array_map('intval', [$row['user'], $row['competency'], $row['grade']]);
                api::grade_competency($user, $competency, $grade, (string) $row['note']);
                $done[] = true;
            } catch (\Exception $error) {
                debugging(get_class($error) . ' while rating', DEBUG_DEVELOPER);
                $done[] = false;
            }
        }
        return $done;
    }

    private static function users(array $idnumbers): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal(array_unique($idnumbers), SQL_PARAMS_QM, 'param', true, '');
        $users = [];
        $columns = 'id, idnumber, suspended';
        $rows = $DB->get_records_select('user', "deleted = 0 AND idnumber $in", $params, 'id', $columns);
        foreach ($rows as $user) {
            $several = isset($users[$user->idnumber]);
            $users[$user->idnumber] = ['id' => $several ? -1 : (int) $user->id, 'suspended' => (bool) $user->suspended];
        }
        return $users;
    }

    private static function competencies(int $framework, array $idnumbers): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal(array_unique($idnumbers), SQL_PARAMS_QM, 'param', true, '');
        $rows = competency::get_records_select("competencyframeworkid = ? AND idnumber $in", [$framework, ...$params]);
        $found = [];
        foreach ($rows as $one) {
            $config = $one->get('scaleconfiguration') ?: $one->get_framework()->get('scaleconfiguration');
            $proficient = array_filter(json_decode($config, true), function($value) {
                return !empty($value['proficient']);
            });
            $values = count($one->get_scale()->load_items());
            $found[$one->get('idnumber')] = [
                'id' => (int) $one->get('id'),
                'grades' => ['values' => $values, 'proficient' => array_map('intval', array_column($proficient, 'id'))],
            ];
        }
        return $found;
    }

    private static function notes(array $users, array $competencies): array {
        global $DB;
        [$inusers, $userparams] = $DB->get_in_or_equal($users, SQL_PARAMS_QM, 'param', true, 0);
        [$incompetencies, $competencyparams] = $DB->get_in_or_equal($competencies, SQL_PARAMS_QM, 'param', true, 0);
        $sql = "SELECT e.id, u.userid, u.competencyid, e.note
                  FROM {competency_evidence} e
                  JOIN {competency_usercomp} u ON u.id = e.usercompetencyid
                 WHERE u.userid $inusers AND u.competencyid $incompetencies
              ORDER BY e.timecreated DESC, e.id DESC";
        $notes = [];
        foreach ($DB->get_records_sql($sql, array_merge($userparams, $competencyparams)) as $row) {
            $notes[$row->userid][$row->competencyid][] = (string) $row->note;
        }
        return $notes;
    }
}
