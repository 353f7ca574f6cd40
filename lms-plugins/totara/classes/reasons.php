<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Stores why the bridge withdrew training, so that the learner can be told. Nothing else depends on it.
 */
final class reasons {
    public const TABLE = 'local_esrbridge_reason';

    /** The GraphQL schema explains each. */
    private const KNOWN = ['ended', 'removed', 'corrected', 'uncounted', 'undone'];

    /** For any other reason, evidence has been replaced or was never the user's, so nothing of it is kept. */
    private const FOR_EVIDENCE = ['ended', 'removed'];

    /**
     * Replaces the reason for the withdrawal of a completion.
     *
     * @param \stdClass $row user, program, time and reason
     */
    public static function save_for_completion(\stdClass $row): void {
        global $DB;
        $key = ['userid' => $row->user->id, 'certifid' => $row->program->certifid, 'timecompleted' => $row->time];
        $DB->delete_records(self::TABLE, $key);
        if (in_array($row->reason, self::KNOWN, true)) {
            $DB->insert_record(self::TABLE, $key + ['reason' => $row->reason, 'timecreated' => time()]);
        }
    }

    /**
     * Keeps the name and day of evidence that has just been deleted, with the reason.
     *
     * @param \stdClass $item shortname and timecompleted
     */
    public static function save_for_evidence(int $userid, string $idnumber, \stdClass $item, string $reason): void {
        global $DB;
        if (in_array($reason, self::FOR_EVIDENCE, true)) {
            $DB->insert_record(self::TABLE, [
                'userid' => $userid,
                'idnumber' => $idnumber,
                'name' => \core_text::substr(evidence_name::parse($item->shortname)->title, 0, 255),
                'timecompleted' => $item->timecompleted,
                'reason' => $reason,
                'timecreated' => time(),
            ]);
        }
    }

    /**
     * Forgets the withdrawal of evidence that is there again.
     *
     * @param array $items lists of items, by user id and ID number
     */
    public static function forget_evidence(array $items): void {
        global $DB;
        $rows = $DB->get_records_list(self::TABLE, 'userid', array_keys($items), '', 'id, userid, idnumber');
        $outdated = array_filter($rows, function (\stdClass $row) use ($items) {
            return isset($items[$row->userid][(string) $row->idnumber]);
        });
        comparison::replace_rows(self::TABLE, array_keys($outdated), []);
    }
}
