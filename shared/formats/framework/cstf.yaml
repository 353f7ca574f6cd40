# The Core Skills Training Framework for England. docs/reference/framework.md explains the keys.
# The official list of ESR's names is not public, so a trust or host can extend or replace this file.
extends: none
prefixes: ["NHS|CSTF|"]
ignore: ["NHS|KSF|", "NHS|MAND|"]
no_period: [No Specified Renewal]

# "Assessment" is left out, because such a course may as well teach how to assess risks.
words: [
  all staff, annual, annually, awareness, certificate, classroom, core, core skills, course, cstf,
  e learning, eassessment, elearning, elfh, england, essentials, face to face, general, introduction,
  learning path, learning pathway, lecture, mandatory, nhs, online, package, recertification, refresher, seminar,
  stat, statutory, study day, training, update, virtual, workbook,
]

patients:
  - {name: adult, words: [adults, abls]}
  - {name: paediatric, words: [paediatrics, pediatric, paed, paeds, child, children, pbls, pils]}
  - {name: newborn, words: [neonatal, nbls, nls]}

grades:
  - {name: basic, words: [bls, abls, pbls, nbls]}
  - {name: immediate, words: [ils, pils]}
  - {name: advanced, words: [als]}

subjects:
  - key: conflict_resolution
    names: [Conflict Resolution]
    aliases: [conflict]
    words: [management, frontline staff]

  - key: equality_diversity_human_rights
    title: Equality, diversity and human rights
    names: ["Equality, Diversity and Human Rights"]
    aliases: [equality diversity, equality human rights, edhr, edi]
    hints: [equality, diversity, human rights]
    words: [inclusion]

  - key: fire_safety
    names: [Fire Safety]
    aliases: [fire]

  - key: health_safety_welfare
    title: Health, safety and welfare
    names: ["Health, Safety and Welfare"]
    aliases: [health safety, hsw, h&s]
    hints: [welfare]
    words: [at work]

  - key: infection_prevention_control
    title: Infection prevention and control
    names: [Infection Prevention and Control]
    aliases: [infection control, infection prevention, ipc, ip&c]
    hints: [infection]
    levels:
      - {level: "1", hints: [non clinical, non clinical staff, awareness, introduction]}
      - {level: "2", hints: [clinical, clinical staff]}
      - {level: "3"}

  - key: information_governance
    title: Information governance and data security
    names: [Information Governance and Data Security]
    aliases: [information governance, data security, ig]
    hints: [data protection]
    words: [gdpr, protection, data protection]

  - key: moving_handling
    title: Moving and handling
    names: [Moving and Handling]
    aliases: [manual handling, people handling, patient handling, load handling, mh, m&h]
    levels:
      - {level: "1", hints: [load, loads, inanimate loads, non patient]}
      # Higher levels include practice, so such a course may be only their theory.
      - &theory {level: "1", hints: [awareness, introduction, e learning, eassessment, elearning, lecture, online, virtual, workbook]}
      - {level: "2", hints: [patient, people]}

  - key: preventing_radicalisation
    names: [Preventing Radicalisation]
    aliases: [prevent, preventing radicalization, wrap]
    hints: [radicalisation, radicalization]
    words: [duty]
    levels:
      - {level: basic, covers: 1-2, names: [Basic Prevent Awareness], aliases: [basic, bpat]}
      - level: "3"
        names: [Prevent Awareness]
        hints: [wrap, workshop raise awareness]
      - {level: "4"}
      - {level: "5"}

  - key: resuscitation
    names: [Resuscitation]
    aliases: [resus, life support, bls, abls, pbls, nbls, ils, pils]
    hints: [als]
    words: [aed]
    levels:
      - {level: "1", hints: [non clinical]}
      - *theory
      - level: "2"
        aliases: [basic life support, bls, abls, pbls, nbls]
        topics: [Adult Basic Life Support, Paediatric Basic Life Support, Newborn Basic Life Support]
      - level: "3"
        aliases: [immediate life support, ils, pils]
        topics: [Adult Immediate Life Support, Paediatric Immediate Life Support, Newborn Immediate Life Support]
      - {level: "4", hints: [advanced life support, als]}

  - key: safeguarding_adults
    names: [Safeguarding Adults]
    aliases: [safeguarding adult, sga]
    words: [vulnerable, at risk]
    levels: [{level: "1", hints: [awareness, introduction]}, {level: "2"}, {level: "3"}, {level: "4"}, {level: "5"}]

  - key: safeguarding_children
    names: [Safeguarding Children]
    aliases: [safeguarding child, child protection, sgc]
    words: [young people]
    levels: [{level: "1", hints: [awareness, introduction]}, {level: "2"}, {level: "3"}, {level: "4"}, {level: "5"}]
