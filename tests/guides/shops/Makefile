build:
	mkdir -p bin
	install manager.py bin/manager
