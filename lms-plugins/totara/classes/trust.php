<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * What the site knows of a trust whose bridge has called it.
 */
final class trust {
    private const MAX_SILENCE_SECONDS = 30 * DAYSECS;

    /** @var string ESR's number for the trust */
    public $vpd;

    /** @var int the tenant of its service account, or 0 */
    public $tenantid;

    /** @var int */
    public $timecalled;

    /** @var \stdClass[]|null as mappings::set() stores them; null until the bridge has sent them */
    public $mappings;

    /** @var \stdClass[] the open questions about the catalogue: text, ids (of programs) and entry */
    public $questions;

    /** @var string the URL at which the mappings are changed, or empty */
    public $console;

    public function __construct(string $vpd, int $tenantid, int $timecalled, ?\stdClass $list) {
        $this->vpd = $vpd;
        $this->tenantid = $tenantid;
        $this->timecalled = $timecalled;
        $this->mappings = $list->mappings ?? null;
        $this->questions = $list->questions ?? [];
        $this->console = $list->console ?? '';
    }

    /**
     * Returns the names of the certifications that have replaced a mapping's.
     *
     * @return string[]
     */
    public function list_successors(\stdClass $mapping): array {
        $names = array_column($this->mappings, 'name', 'key');
        return array_map(function (string $key) use ($names) {
            return ($names[$key] ?? '') ?: $key;
        }, $mapping->successors);
    }

    /**
     * Nothing tells the site that a trust has left, so a long silence stands for that.
     */
    public function has_left(): bool {
        return $this->timecalled < time() - self::MAX_SILENCE_SECONDS;
    }

    /**
     * Returns whether the current user may know of the trust. A tenant's members see no other tenant's.
     */
    public function is_visible(): bool {
        return !tenant::id() || !$this->tenantid || $this->tenantid === tenant::id();
    }
}
