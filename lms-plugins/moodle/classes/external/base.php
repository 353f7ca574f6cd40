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

namespace local_esrbridge\external;

use core_external\external_api;
use core_external\external_function_parameters;
use core_external\external_multiple_structure;
use core_external\external_single_structure;
use core_external\external_value;

/**
 * What the typed functions share.
 *
 * Texts are raw, because Moodle refuses a whole call if one value changes when it is cleaned. Each row is checked by
 * itself instead.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
abstract class base extends external_api {
    /** @var array The type and description of each value, which are the same in every function. */
    private const VALUES = [
        'activities' => [PARAM_ALPHANUM, 'Digest of the graded activities, which a copy shares; empty if there are none'],
        'auth' => [PARAM_RAW, 'Authentication method. If it is empty, an account keeps the one it has'],
        'basis' => [PARAM_ALPHAEXT, 'One of attempt, mark, attendance, sign-off and unknown, or empty if nothing records it'],
        'calculated' => [PARAM_BOOL, 'Whether the expiry comes from the period of the course instead of from the bridge'],
        'code' => [PARAM_ALPHANUMEXT, 'Why the row was refused, or what is wrong with the site'],
        'completed' => [PARAM_RAW, 'Day of completion as YYYY-MM-DD; in the feed, its time in ISO 8601'],
        'completions' => [PARAM_INT, 'Number of completed courses'],
        'count' => [PARAM_INT, 'Number of items'],
        'course' => [PARAM_RAW, 'ID number of the course'],
        'create' => [PARAM_BOOL, 'Whether to create missing accounts'],
        'created' => [PARAM_INT, 'Unix time at which the course was made'],
        'cursor' => [PARAM_RAW, 'Where the next page starts; empty for the first'],
        'datatype' => [PARAM_RAW, 'Type of the profile field'],
        'detail' => [PARAM_RAW, 'Name of the activity or the columns that a problem is about, or empty'],
        'email' => [PARAM_RAW, 'E-mail address'],
        'emails' => [PARAM_INT, 'Number of e-mails about the badges that the row earns'],
        'enrols' => [PARAM_BOOL, 'Whether the row enrols the user'],
        'expires' => [PARAM_RAW, 'Last valid day as YYYY-MM-DD, or empty'],
        'firstname' => [PARAM_RAW, 'First name'],
        'hidden' => [PARAM_BOOL, 'Whether other users and teachers cannot see the field'],
        'id' => [PARAM_INT, 'Id of the user or course'],
        'idnumber' => [PARAM_RAW, 'ID number'],
        'key' => [PARAM_RAW, 'The key that the user is linked to, or else their ID number'],
        'kind' => [PARAM_ALPHA, 'Of a message: invitation, username or revocation. Of training: certification or evidence'],
        'lastlogin' => [PARAM_RAW, 'Day of the last access, or empty'],
        'lastname' => [PARAM_RAW, 'Last name'],
        'managed' => [PARAM_BOOL, 'Whether the bridge manages the training in the accounts'],
        'mappable' => [PARAM_BOOL, 'Whether the course has an ID number and tracks completion'],
        'mappingsdigest' => [PARAM_ALPHANUM, 'SHA-256 of the list of mappings that was last set for the prefix, or empty'],
        'maxvariables' => [PARAM_INT, 'Form variables that PHP reads in one request'],
        'middlename' => [PARAM_RAW, 'Middle names'],
        'more' => [PARAM_BOOL, 'Whether another page follows'],
        'name' => [PARAM_RAW, 'Name as plain text'],
        'origin' => [PARAM_ALPHA, 'Who wrote the completion: bridge, lms, or empty if unknown'],
        'outcome' => [PARAM_ALPHA, 'What was done with the row, or "refused"'],
        'period' => [PARAM_RAW, 'How long a completion is valid, such as "12 month", or empty'],
        'planned' => [PARAM_BOOL, 'Whether an approved plan listed the resets that are due'],
        'prefix' => [PARAM_RAW, 'Start of the keys of a trust'],
        'protocol' => [PARAM_INT, 'Version of these functions'],
        'records' => [PARAM_RAW, 'JSON array of users, with their enrolments and their work in unmappable courses'],
        'reference' => [PARAM_RAW, 'Reference of the evidence, or ID number of the course'],
        'relisted' => [PARAM_BOOL, 'Whether the completion was there when the feed last restarted'],
        'reminds' => [PARAM_BOOL, 'Whether learners are reminded before their training expires'],
        'removed' => [PARAM_BOOL, 'Whether a person removed or re-dated the completion'],
        'replaces' => [PARAM_RAW, 'Day that the completion had before a person changed it, or empty'],
        'resets' => [PARAM_RAW, 'Day on which the course is reset, or empty'],
        'restarted' => [PARAM_BOOL, 'Whether the cursor was unknown, so that everything is listed again'],
        'retract' => [PARAM_BOOL, 'Whether the feed reports the completions as removed for the key'],
        'shortname' => [PARAM_RAW, 'Short name of the profile field'],
        'since' => [PARAM_RAW, 'Unix time from which to report ended enrolments and deleted users, or empty'],
        'status' => [PARAM_ALPHAEXT, 'One of assigned, certified, window-open, expired, gone, history and removed'],
        'suspended' => [PARAM_BOOL, 'Whether the account is suspended'],
        'timezone' => [PARAM_RAW, 'Time zone of the site'],
        'uncounted' => [PARAM_RAW, 'Day of work that renewed nothing although it may have been training, or empty'],
        'uncountedbasis' => [PARAM_ALPHA, 'What that work was: mark, attempt or view'],
        'used' => [PARAM_BOOL, 'Whether the course has a period or training from ESR'],
        'user' => [PARAM_RAW, 'Key of the person in ESR Bridge'],
        'username' => [PARAM_RAW, 'User name'],
        'value' => [PARAM_RAW, 'Value of the profile field; a date is YYYY-MM-DD'],
        'visible' => [PARAM_BOOL, 'Whether learners can find and open the course'],
        'withbasis' => [PARAM_BOOL, 'Whether to repeat rows with a basis that were read without this', VALUE_DEFAULT, false],
        'withunmappable' => [PARAM_BOOL, 'Whether to add the courses that cannot be mapped', VALUE_DEFAULT, false],
    ];

    /**
     * Validates a call of a function and checks that the caller may make it.
     *
     * @param string $function the method's name
     * @param array $arguments the method's arguments, in order
     * @param array $capabilities needed besides local/esrbridge:exchange
     * @return array the validated arguments, in order
     */
    protected static function begin(string $function, array $arguments, array $capabilities = []): array {
        $description = static::{$function . '_parameters'}();
        $params = self::validate_parameters($description, array_combine(array_keys($description->keys), $arguments));
        $context = \context_system::instance();
        self::validate_context($context);
        require_all_capabilities(['local/esrbridge:exchange', ...$capabilities], $context);
        \core_php_time_limit::raise(300);
        raise_memory_limit(MEMORY_EXTRA);
        return array_values($params);
    }

    /**
     * Describes named values.
     *
     * @param array $names names in VALUES, and other descriptions by their names
     * @return array
     */
    protected static function values(array $names): array {
        $values = [];
        foreach ($names as $key => $name) {
            $values += is_string($key) ? [$key => $name] : [$name => new external_value(...self::VALUES[$name])];
        }
        return $values;
    }

    /**
     * Describes a list of rows. A form cannot hold an empty list, so it may be left out.
     *
     * @param array $names as for values()
     * @return external_multiple_structure
     */
    protected static function rows(array $names): external_multiple_structure {
        return new external_multiple_structure(new external_single_structure(self::values($names)), '', VALUE_DEFAULT, []);
    }

    /**
     * Describes a list of texts, which may be left out.
     *
     * @param string $description
     * @return external_multiple_structure
     */
    protected static function texts(string $description): external_multiple_structure {
        return new external_multiple_structure(new external_value(PARAM_RAW, $description), '', VALUE_DEFAULT, []);
    }

    /**
     * Describes the parameters of a function that takes rows.
     *
     * @param array $names the values of each row
     * @param array $options the parameters after the rows
     * @return external_function_parameters
     */
    protected static function row_parameters(array $names, array $options = []): external_function_parameters {
        return new external_function_parameters(self::values(['rows' => self::rows($names), ...$options]));
    }

    /**
     * Describes one outcome for each row, in the order of the rows.
     *
     * @param array $names further values of each outcome
     * @return external_multiple_structure
     */
    protected static function outcomes(array $names = []): external_multiple_structure {
        return self::rows(['outcome', 'code', ...$names]);
    }

    /**
     * Describes a page of a listing.
     *
     * @param array $names the values of each item
     * @param array $others further values of the page
     * @return external_single_structure
     */
    protected static function page(array $names, array $others = []): external_single_structure {
        return new external_single_structure(self::values(['items' => self::rows($names), 'cursor', 'more', ...$others]));
    }
}
