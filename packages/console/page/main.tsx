import { render } from 'preact';
import { App } from './app';
import './style.css';
import './parts.css';
import './screens.css';

render(<App />, document.body);
