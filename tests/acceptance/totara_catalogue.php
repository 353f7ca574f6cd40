<?php
// Changes to the catalogue for totara_admin.php, with the calls that Totara's own forms make.

// phpcs:ignore PSR1.Classes.ClassDeclaration.MissingNamespace
trait catalogue_actions {
    public function add_learning() {
        $values = ['fullname' => $this->input['name'], 'shortname' => $this->input['name'], 'category' => self::find_category(),
            'idnumber' => $this->input['idnumber']];
        if ($this->input['kind'] === 'course') {
            create_course((object) ($values + ['enablecompletion' => 1]));
        } else {
            $program = program::create($values);
            (new test_course("Part of programme $program->id"))->add_to($program->id, [CERTIFPATH_STD]);
        }
    }

    public function copy_certification() {
        $terms = array_diff_key((array) $this->terms, ['id' => 0]);
        self::create_certification($terms, $this->input['idnumber'], $this->input['name']);
    }

    public function edit_entry() {
        global $DB;
        [$table, $entry] = $this->find_entry();
        $values = (object) (['id' => $entry->id] + $this->input['values']);
        $table === 'course' ? update_course($values) : $DB->update_record('prog', $values);
    }

    /** Hides an entry by its flag, by ending its availability, or from every audience, which that turns on. */
    public function hide() {
        ['how' => $how, 'is_hidden' => $ishidden] = $this->input;
        if ($how === 'audience') {
            set_config('audiencevisibility', 1);
        }
        $this->input['values'] = [
            'flag' => ['visible' => (int) !$ishidden],
            'audience' => ['audiencevisible' => $ishidden ? COHORT_VISIBLE_NOUSERS : COHORT_VISIBLE_ALL],
            'dates' => ['availableuntil' => $ishidden ? time() - DAYSECS : 0, 'available' => (int) !$ishidden],
        ][$how];
        $this->edit_entry();
    }

    public function delete() {
        [$table, $entry] = $this->find_entry();
        self::check($table === 'course' ? delete_course($entry, false) : (new program($entry->id))->delete());
    }

    public function unassign_groups() {
        global $DB;
        $where = 'programid = ? AND assignmenttype <> ' . ASSIGNTYPE_INDIVIDUAL;
        foreach ($DB->get_records_select('prog_assignment', $where, [$this->program->id]) as $assignment) {
            \totara_program\assignment\base::create_from_id($assignment->id)->remove();
        }
    }

    public function enrol() {
        global $CFG;
        [$table, $entry] = $this->find_entry();
        if ($table === 'course') {
            self::check(enrol_try_internal_enrol($entry->id, $this->user->id, $CFG->learnerroleid));
        } else {
            $this->program = $entry;
            $this->assign();
        }
    }

    public function pass_learning() {
        $this->enrol();
        [$table, $entry] = $this->find_entry();
        if ($table === 'course') {
            (new completion_completion(['userid' => $this->user->id, 'course' => $entry->id]))->mark_complete($this->input['time']);
        } else {
            (new test_course("Part of programme $entry->id"))->complete($this->user, $this->input['time'], 'activity');
        }
    }

    /** Prints the names in the learner's Current Learning block. */
    public function list_current_learning() {
        \core\session\manager::set_user($this->user);
        $items = \totara_core\user_learning\item_helper::get_users_current_learning_items($this->user->id);
        $items = \totara_core\user_learning\item_helper::expand_learning_item_specialisations($items);
        echo json_encode(array_column($items, 'fullname'));
    }

    private function find_entry(): array {
        $program = self::find_named('prog', $this->input['entry']);
        return $program ? ['prog', $program] : ['course', self::find_named('course', $this->input['entry'])];
    }

    /** Returns the oldest row with an ID number or, if there is none, with that name and no ID number. */
    private static function find_named(string $table, string $name): ?stdClass {
        global $DB;
        $where = "idnumber = ? OR (idnumber = '' AND fullname = ?)";
        return current($DB->get_records_select($table, $where, [$name, $name], 'idnumber DESC, id')) ?: null;
    }

    private static function create_certification(array $terms, string $idnumber, string $name) {
        global $DB;
        program::create(['fullname' => $name, 'shortname' => $name, 'idnumber' => $idnumber,
            'certifid' => $DB->insert_record('certif', (object) $terms), 'category' => self::find_category()]);
    }

    private static function find_category(): int {
        global $DB;
        return $DB->get_field_sql('SELECT MIN(id) FROM {course_categories} WHERE issystem = 0');
    }
}
