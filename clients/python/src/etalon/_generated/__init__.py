"""Protobuf messages, written by generate.py."""
