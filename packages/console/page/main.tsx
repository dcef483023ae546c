import { render } from 'preact';
import { App } from './app';
import { keepFocus, keepPlace } from './focus';
import './style.css';
import './parts.css';
import './screens.css';

keepFocus();
keepPlace();
render(<App />, document.body);
