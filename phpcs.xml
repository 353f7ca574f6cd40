<?xml version="1.0"?>
<ruleset name="ESR Bridge">
    <description>PSR-12, changed where Moodle's and Totara's coding styles differ from it.</description>

    <file>lms-plugins</file>
    <file>tests</file>
    <arg name="extensions" value="php"/>
    <arg name="basepath" value="."/>
    <exclude-pattern>*/node_modules/*</exclude-pattern>

    <rule ref="PSR12">
        <!-- Classes and methods are in snake_case. -->
        <exclude name="Squiz.Classes.ValidClassName"/>
        <exclude name="PSR1.Methods.CamelCapsMethodName"/>
        <!-- An opening brace ends the line of its declaration. -->
        <exclude name="PSR2.Classes.ClassDeclaration.OpenBraceNewLine"/>
        <exclude name="Squiz.Functions.MultiLineFunctionDeclaration.BraceOnSameLine"/>
        <!-- "else if" is two words. -->
        <exclude name="PSR2.ControlStructures.ElseIfDeclaration"/>
        <!-- The licence follows the opening tag directly, and a MOODLE_INTERNAL guard may precede a class. -->
        <exclude name="PSR12.Files.FileHeader"/>
        <exclude name="PSR1.Files.SideEffects"/>
    </rule>
    <rule ref="Generic.Classes.OpeningBraceSameLine"/>
    <rule ref="Generic.Functions.OpeningFunctionBraceKernighanRitchie"/>
    <rule ref="Generic.Arrays.DisallowLongArraySyntax"/>
    <rule ref="Generic.Files.LineLength">
        <properties>
            <property name="lineLimit" value="132"/>
        </properties>
    </rule>

    <!-- These files are older than the style check, and only their syntax is checked. Add none. -->
    <exclude-pattern>/lms-plugins/moodle/classes/account_writer\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/accounts\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/callbacks\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/clock\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/comparison\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/competencies\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/completions\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/course_progress\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/courses\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/cursor\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/enrolments\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/event/training_corrected\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/evidence\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/external\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/external/accounts\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/external/base\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/external/site\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/external/training\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/feed\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/form/correction_form\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/form/setup_form\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/ledger\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/links\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/listing\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/login_messages\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/people\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/privacy/provider\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/profile_fields\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/ratings\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/recompletion\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/setup\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/statuses\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/task/expire_training\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/training_page\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/classes/writes\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/cli/setup\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/correct\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/db/access\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/db/events\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/db/hooks\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/db/install\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/db/services\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/db/tasks\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/db/upgrade\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/index\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/lang/en/local_esrbridge\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/lib\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/settings\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/setup\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/moodle/version\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/accounts\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/assignments\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/certifications\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/clock\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/comparison\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/completions\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/cursor\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/days\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/edit_log\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/evidence\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/external\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/feed\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/jobs\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/links\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/listing\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/login_messages\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/operations\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/people\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/site\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/statuses\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/tenant\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/webapi/resolver/mutation/add_evidence\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/webapi/resolver/mutation/adopt_jobs\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/webapi/resolver/mutation/link_accounts\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/webapi/resolver/mutation/record_completions\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/webapi/resolver/mutation/restore_jobs\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/webapi/resolver/mutation/send_login_messages\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/webapi/resolver/mutation/set_idnumbers\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/webapi/resolver/mutation/unlink_accounts\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/webapi/resolver/mutation/withdraw_completions\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/webapi/resolver/mutation/withdraw_evidence\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/webapi/resolver/operation\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/webapi/resolver/query/account_list\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/webapi/resolver/query/accounts\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/webapi/resolver/query/certifications\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/webapi/resolver/query/changes\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/webapi/resolver/query/job_list\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/webapi/resolver/query/preview_completions\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/webapi/resolver/query/site\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/webapi/resolver/query/site_accounts\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/webapi/resolver/query/standings\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/webapi/resolver/query/training_list\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/classes/withdrawal\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/db/access\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/db/install\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/db/services\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/db/upgrade\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/lang/en/local_esrbridge\.php$</exclude-pattern>
    <exclude-pattern>/lms-plugins/totara/version\.php$</exclude-pattern>
    <exclude-pattern>/tests/acceptance/moodle/moodle_admin\.php$</exclude-pattern>
    <exclude-pattern>/tests/acceptance/totara_admin\.php$</exclude-pattern>
    <!-- Moodle looks for backup classes in the global namespace. -->
    <rule ref="PSR1.Classes.ClassDeclaration.MissingNamespace">
        <exclude-pattern>*/backup/moodle2/*</exclude-pattern>
        <exclude-pattern>*/moodle_backups.php</exclude-pattern>
    </rule>
</ruleset>
