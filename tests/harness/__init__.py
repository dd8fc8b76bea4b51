"""What the tests in Python share: real servers, browsers and other clients, and the services around them. All on loopback."""
