#!/usr/bin/env node
import '../dist/program/dle-server.js';
