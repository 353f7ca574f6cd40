<?php

namespace local_esrbridge;

/**
 * Evidence is named in ordinary words, and an item with ESR's own name is still recognised.
 */
final class evidence_name_test extends \PHPUnit\Framework\TestCase {
    /** @dataProvider shared_cases */
    public function test_title(array $case): void {
        $name = new evidence_name($case['name'], '2027-03-01');
        $this->assertSame("{$case['expected']} (until 2027-03-01)", $name->format());
        foreach ([$name->format(), "{$case['name']} (until 2027-03-01)"] as $stored) {
            $this->assertTrue($name->matches($stored));
            $parsed = evidence_name::parse($stored);
            $this->assertSame([$case['expected'], '2027-03-01'], [$parsed->title, $parsed->expires]);
        }
        $this->assertFalse($name->matches("{$case['name']} (until 2027-03-02)"));
    }

    public static function shared_cases(): array {
        return cases::load('totara_evidence_names', 'titles');
    }
}
