<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * The individual assignments that the bridge makes with its completions, if a trust wants them.
 *
 * The person has already done the training, so neither making nor removing such an assignment sends an e-mail.
 */
final class assignments {

    const TABLE = 'local_esrbridge_assignment';

    /** The noticedms of an assignment that only Totara's logs show to be the bridge's. Its removal needs approval. */
    const INFERRED = 0;

    const NOTIFICATION_QUEUE = 'notifiable_event_queue';

    /** @var \stdClass[] user and program of each row whose user is not yet assigned */
    private $unassigned = [];

    /** @var int|null the newest queued notification before the change; null on a site without that queue */
    private $lasteventid = null;

    /**
     * Notes the state before a change.
     *
     * @param \stdClass[] $rows user and program
     */
    public function __construct(array $rows) {
        global $DB;
        $assigned = $rows ? self::find_assigned(array_column(array_column($rows, 'user'), 'id')) : [];
        $this->unassigned = array_filter($rows, function($row) use ($assigned) {
            return !isset($assigned[$row->user->id][$row->program->id]);
        });
        if ($DB->get_manager()->table_exists(self::NOTIFICATION_QUEUE)) {
            $this->lasteventid = (int) $DB->get_field_sql('SELECT MAX(id) FROM {notifiable_event_queue}');
        }
    }

    /**
     * Returns who is assigned, now or at their first login, by user id and program id.
     */
    public static function find_assigned(array $userids): array {
        global $DB;
        $assigned = [];
        foreach (['prog_user_assignment', 'prog_future_user_assignment'] as $table) {
            foreach ($DB->get_recordset_list($table, 'userid', array_unique($userids), '', 'userid, programid') as $row) {
                $assigned[$row->userid][$row->programid] = true;
            }
        }
        return $assigned;
    }

    /**
     * Assigns the users individually, notes each assignment, and cancels its messages. Call it in a transaction.
     */
    public function create(): void {
        global $DB;
        $rows = $this->unassigned;
        foreach ($rows as $row) {
            $key = ['userid' => $row->user->id, 'programid' => $row->program->id];
            $id = $DB->insert_record('prog_assignment', ['programid' => $row->program->id, 'assignmenttype' => ASSIGNTYPE_INDIVIDUAL,
                'assignmenttypeid' => $row->user->id, 'completiontime' => COMPLETION_TIME_NOT_SET]);
            $DB->delete_records(self::TABLE, $key);
            $DB->insert_record(self::TABLE, $key + ['assignmentid' => $id, 'noticedms' => clock::milliseconds()]);
            // Cron sends a certification's own enrolment messages to everyone who is not in their log.
            $messages = $DB->get_records('prog_message', ['programid' => $row->program->id, 'messagetype' => MESSAGETYPE_ENROLMENT]);
            foreach ($messages as $message) {
                $DB->insert_record('prog_messagelog',
                    ['messageid' => $message->id, 'userid' => $row->user->id, 'coursesetid' => 0, 'timeissued' => time()]);
            }
        }
        foreach (array_unique(array_column(array_column($rows, 'program'), 'id')) as $programid) {
            (new \program($programid))->update_learner_assignments(true);
        }
        $this->cancel_notifications($rows, 'assigned');
    }

    /**
     * Removes the assignment that the bridge made, unless a completion from since then is left or it has got a due date.
     *
     * @param \stdClass $row user and program
     * @param \stdClass[] $days the user's days in the certification
     */
    public static function remove_if_unused(\stdClass $row, array $days): void {
        global $DB;
        $made = $DB->get_record(self::TABLE, ['userid' => $row->user->id, 'programid' => $row->program->id]);
        if (!$made || $made->noticedms == self::INFERRED) {
            return;
        }
        foreach ($days as $day) {
            if ($day->state === days::PRESENT && $day->noticedms >= $made->noticedms) {
                return;
            }
        }
        $assignment = $DB->get_record('prog_assignment', ['id' => $made->assignmentid]);
        $hasduedate = $assignment && ($assignment->completiontime > 0 || $assignment->completionevent);
        if ($assignment && !$hasduedate) {
            unassignment::run($made);
        } else {
            $DB->delete_records(self::TABLE, ['id' => $made->id]);
        }
    }

    /**
     * Deletes the notifications of an event that were queued for these rows since this object was made.
     */
    public function cancel_notifications(array $rows, string $event): void {
        global $DB;
        if (!$rows || $this->lasteventid === null) {
            return;
        }
        $affected = $ids = [];
        foreach ($rows as $row) {
            $affected[$row->user->id][$row->program->id] = true;
        }
        $queued = $DB->get_records_select_menu(self::NOTIFICATION_QUEUE, 'id > ? AND resolver_class_name = ?',
            [$this->lasteventid, "totara_certification\\totara_notification\\resolver\\$event"], '', 'id, event_data');
        foreach ($queued as $id => $json) {
            $data = json_decode($json);
            if (isset($affected[$data->user_id][$data->program_id])) {
                $ids[] = $id;
            }
        }
        comparison::replace_rows(self::NOTIFICATION_QUEUE, $ids, []);
    }
}
