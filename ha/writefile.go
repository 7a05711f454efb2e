package ha

// Disk returns the FileSystem of the machine.
func Disk() FileSystem { return disk{} }

// TempSuffix ends the name of a file that WriteFile has not completed.
const TempSuffix = tempSuffix

// WriteFile writes a file so that its name appears only when all of it is on disk. One name
// must not be written concurrently.
func WriteFile(fs FileSystem, dir, name string, data []byte) error {
	f, err := publish(fs, dir, name, func(f file) error {
		_, err := f.Write(data)
		return err
	})
	if err != nil {
		return err
	}
	return f.Close()
}
