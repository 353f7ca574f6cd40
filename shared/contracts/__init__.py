"""The services' HTTP contracts: an ``Operation`` for each route, with its request and response models.

Contracts do no I/O and never import a service. Import submodules directly; this package does not import them, which
keeps CLI start-up fast.
"""
