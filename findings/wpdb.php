<?php
// Inserts one row with the database class of WordPress, without a site.
const ABSPATH = __DIR__ . '/wordpress/usr/share/wordpress/';
const WP_DEBUG = false;
const WPINC = 'wp-includes';
const WP_CONTENT_DIR = ABSPATH . 'wp-content';
require ABSPATH . 'wp-includes/plugin.php';
require ABSPATH . 'wp-includes/functions.php';
require ABSPATH . 'wp-includes/class-wpdb.php';

$wpdb = new wpdb('root', '', 'faultline', getenv('DATABASE_ADDRESS'));
$wpdb->query('create table if not exists orders (id bigint)');
$id = (int) basename($_SERVER['REQUEST_URI']);
http_response_code($wpdb->query("insert into orders values ($id)") === 1 ? 200 : 500);
