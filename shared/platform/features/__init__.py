"""How a feature is declared, and how a service, its issues and its status follow from the declarations."""
