<?php
// What a story in a browser needs, for moodle_admin.php.

function allow_sign_in(stdClass $user, string $password): string {
    global $DB;
    $DB->update_record('user', ['id' => $user->id, 'auth' => 'manual', 'password' => hash_internal_user_password($password)]);
    unset_user_preference('auth_forcepasswordchange', $user);
    $DB->set_field('tool_usertours_tours', 'enabled', 0); // They cover the page.
    cache_helper::purge_by_definition('tool_usertours', 'tourdata');
    return $user->username;
}

function add_manager(): int {
    $generator = new testing_data_generator();
    $user = $generator->create_user(['username' => 'manager', 'email' => 'manager@trust.example']);
    $generator->role_assign('manager', $user->id);
    return $user->id;
}

function add_locked_certificate(stdClass $course, cm_info $key, array $settings = []): stdClass {
    $condition = ['type' => 'completion', 'cm' => $key->id, 'e' => COMPLETION_COMPLETE];
    $availability = json_encode(['op' => '&', 'c' => [$condition], 'showc' => [true]]);
    $values = ['course' => $course->id, 'name' => 'certificate', 'availability' => $availability];
    return (new testing_data_generator())->create_module('customcert', $values + $settings);
}

// An empty certificate is not e-mailed.
function add_mailed_certificate(stdClass $course, cm_info $key): void {
    global $DB;
    $certificate = add_locked_certificate($course, $key, ['emailstudents' => 1]);
    $pageid = $DB->get_field('customcert_pages', 'id', ['templateid' => $certificate->templateid]);
    $DB->insert_record('customcert_elements', ['pageid' => $pageid, 'name' => 'Picture']);
    set_config('certificatesperrun', 0, 'customcert');
}

// Replaces the page that a package opens.
function give_package_content(cm_info $activity, string $html): void {
    global $DB;
    $key = ['scorm' => $activity->instance, 'scormtype' => 'sco'];
    $DB->set_field('scorm_scoes', 'launch', 'story.html', $key);
    $place = ['contextid' => $activity->context->id, 'component' => 'mod_scorm', 'filearea' => 'content', 'itemid' => 0];
    get_file_storage()->create_file_from_string($place + ['filepath' => '/', 'filename' => 'story.html'], $html);
}

function attach_workbook(stdClass $user, cm_info $activity, string $name, string $content): void {
    global $DB;
    $id = $DB->get_field('assign_submission', 'id', ['assignment' => $activity->instance, 'userid' => $user->id], MUST_EXIST);
    $area = ['contextid' => $activity->context->id, 'component' => 'assignsubmission_file', 'filearea' => 'submission_files'];
    get_file_storage()->create_file_from_string($area + ['itemid' => $id, 'filepath' => '/', 'filename' => $name], $content);
}

// Enrols managed accounts in every course, and has them do its activities.
function train_everywhere(array $keys): void {
    global $DB;
    local_esrbridge\links::set_managed($keys, true);
    foreach ($DB->get_records_select('course', "idnumber <> ''") as $course) {
        $activities = array_filter(get_fast_modinfo($course)->get_cms(), fn($activity) => $activity->completion);
        foreach ($DB->get_records_list('user', 'idnumber', $keys) as $user) {
            enrol_quietly($user, $course);
            array_map(fn($activity) => train($user, $course, $activity->name, true), $activities);
        }
    }
    $DB->delete_records('task_adhoc', ['component' => 'local_esrbridge']); // The nightly task checks everyone at once.
}
