// Sets the umask for tests and for the daemons that they start. koi refuses files that other users can change, and on
// many hosts the default umask of a normal user creates such files.
process.umask(0o022);
