"""The services' HTTP contracts: an ``Operation`` for each route, with its request and response models.

Contracts do no I/O and import no service. Import the module that you need: this package imports none of them, so that
commands start quickly.
"""
