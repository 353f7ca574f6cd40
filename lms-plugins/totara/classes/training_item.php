<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * One completion or item of evidence that came from ESR, as its learner is shown it.
 */
final class training_item {
    /** @var string plain text */
    public $name = '';

    /** @var int 0 for evidence */
    public $programid = 0;

    /** @var int */
    public $timecompleted = 0;

    /** @var int 0 if it does not expire, or that is not known */
    public $timeexpires = 0;

    /** @var bool whether a person removed it or changed its date in Totara */
    public $isremoved = false;

    /** @var int when the bridge withdrew it, or 0 */
    public $timewithdrawn = 0;

    /** @var string why, or empty if the bridge did not say */
    public $reason = '';

    /**
     * Returns what has become of it, as plain text.
     */
    public function describe(): string {
        if ($this->timewithdrawn) {
            $withdrawn = get_string('statuswithdrawn', 'local_esrbridge', clock::display($this->timewithdrawn));
            return $withdrawn . ' ' . get_string('reason' . ($this->reason ?: 'unknown'), 'local_esrbridge');
        }
        if ($this->isremoved) {
            return get_string('statusremoved', 'local_esrbridge');
        }
        if (!$this->timeexpires) {
            return get_string('statusrecorded', 'local_esrbridge');
        }
        // ESR's evidence is valid throughout its last day. Totara expires a certification at the very time.
        $isvalid = $this->programid ? $this->timeexpires > time() : clock::day($this->timeexpires) >= clock::day(time());
        return get_string($isvalid ? 'statusvalid' : 'statusexpired', 'local_esrbridge', clock::display($this->timeexpires));
    }
}
