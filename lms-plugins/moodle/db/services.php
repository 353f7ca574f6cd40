<?php
// Part of ESR Bridge for Moodle, free software under the GNU GPL, version 3 or later. See the file LICENSE.

defined('MOODLE_INTERNAL') || die();

$functions = [
    'local_esrbridge_ask' => [
        'classname' => 'local_esrbridge\external',
        'methodname' => 'ask',
        'description' => 'Looks for many accounts, or reads or makes many ratings, at once; input and answer are JSON.',
        'type' => 'write',
        'capabilities' => 'moodle/competency:competencygrade, moodle/competency:usercompetencyview',
    ],
];

// Every function that the bridge calls, so that administrators need not add them one by one.
$services = [
    'ESR Bridge' => [
        'shortname' => 'esrbridge',
        'enabled' => 1,
        'restrictedusers' => 1,
        'functions' => [
            'local_esrbridge_ask',
            'core_webservice_get_site_info',
            'core_user_get_users',
            'core_user_get_users_by_field',
            'core_user_create_users',
            'core_user_update_users',
            'core_competency_read_competency_framework',
            'core_competency_list_competencies',
            'core_competency_get_scale_values',
            'core_competency_grade_competency',
            'tool_lp_data_for_user_competency_summary',
            'core_reportbuilder_set_filters',
            'core_reportbuilder_retrieve_report',
            'core_course_get_courses_by_field',
            'core_completion_get_course_completion_status',
        ],
    ],
];
